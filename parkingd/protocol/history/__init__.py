"""The shared past (the combined journal of all nodes): its rules, and its exchange."""
