"""Requests that record events."""
