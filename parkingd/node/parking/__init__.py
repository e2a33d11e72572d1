"""`Parking`, the car park that runs on a `Cluster`, and its four groups of parts."""
