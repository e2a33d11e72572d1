"""The cars inside: an observed-remove set of stays, with exit marks as tombstones."""
