"""`Node`, the only entry point of the pure packages, and the wiring of its parts."""
