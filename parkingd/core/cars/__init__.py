"""The cars inside: an observed-remove set of stays, with timestamped tombstones."""
