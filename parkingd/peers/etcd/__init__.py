"""The etcd client, which provides consensus for a lot in the admission mode `strong`."""
