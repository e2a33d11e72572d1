"""`Node`, the only entry point of the pure packages: a cluster with a car park on top."""
