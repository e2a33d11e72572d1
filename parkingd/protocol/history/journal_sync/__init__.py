"""The exchange of journal lines and counts between nodes: see docs/internals/journal.md."""
