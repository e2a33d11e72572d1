"""Translates the messages of plate cameras into requests, however the messages arrive."""
