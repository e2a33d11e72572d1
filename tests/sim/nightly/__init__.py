"""Nightly imports of generated lists, with and without answers to the questions. See `judge`."""
