"""The replicated state as pure data, a delta-state CRDT: what is replicated and how it is
joined."""
