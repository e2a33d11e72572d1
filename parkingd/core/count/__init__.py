"""The number of cars that are likely inside: a view of the stays, the exit marks and the time."""
