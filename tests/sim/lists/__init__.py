"""A user imports a list of known plates, and follows the advice. See `trial`."""
