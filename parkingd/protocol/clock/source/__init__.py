"""Which wall-clock time a node uses, and when data may expire."""
