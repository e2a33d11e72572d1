"""Delivers the notifications that the node orders."""
