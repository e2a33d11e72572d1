"""The exchange of the shared past between nodes: see docs/internals/journal.md."""
