"""Daemons that ask a real etcd. They need Debian's etcd-server."""
