"""The values that messages, requests and the store share: limits, lines and counts."""
