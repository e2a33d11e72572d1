"""Gate ownership: claims, fencing tokens, failover and rebalancing."""
