"""Parsers for lists of cars, in the formats that people, cameras and parking systems produce."""
