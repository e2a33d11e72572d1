"""The cookie, the keys derived from it, and invitations."""
