"""`Node`, the only entry point of the protocol, and the wiring of its parts."""
