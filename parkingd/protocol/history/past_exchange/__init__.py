"""The exchange of the shared past between nodes: see docs/protocol-past.md."""
