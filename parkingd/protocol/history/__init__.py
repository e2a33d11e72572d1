"""The shared past: its rules, and its exchange between nodes."""
