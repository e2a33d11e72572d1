"""Pure state machines of the replicated store: replication, membership, clocks and consensus."""
