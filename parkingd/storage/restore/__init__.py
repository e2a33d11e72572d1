"""Checks a backup, and puts it in the place of a node's database."""
