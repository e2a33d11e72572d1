"""The number of cars that are likely inside: a view of the stays, the tombstones and the time."""
