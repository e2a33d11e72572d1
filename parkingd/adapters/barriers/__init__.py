"""The package of the stand-in relay in 0.3.0."""
