"""Tokens, accounts, and the record of who did what."""
