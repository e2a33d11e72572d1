"""The mode `strong`: linearizable reads and writes through an etcd quorum."""
