"""The engine in which a majority agrees, for a lot in the mode `strong`: etcd."""
