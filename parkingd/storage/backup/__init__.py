"""Backups, on request and daily."""
