"""Daemons with a real etcd. These tests need Debian's etcd-server."""
