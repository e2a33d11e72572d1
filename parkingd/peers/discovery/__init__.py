"""Peer discovery. Its sources are untrusted and yield only candidate addresses."""
