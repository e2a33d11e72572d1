"""The whole replicated state, a delta-state CRDT, and the merge of two lots."""
