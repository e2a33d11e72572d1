"""Gets each request to the part, or the member, that performs it."""
