"""The connections to other nodes and to etcd, and the secrets that protect them."""
