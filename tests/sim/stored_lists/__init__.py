"""Compares the list of known plates with a recording of version 0.8.0."""
