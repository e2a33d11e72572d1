"""Replication: deltas, anti-entropy, snapshots and tombstone collection."""
