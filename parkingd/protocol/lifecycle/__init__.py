"""The lifecycle of a node: founding, merging, its replica id, heartbeats, pauses and leaving."""
