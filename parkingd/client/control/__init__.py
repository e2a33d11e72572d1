"""The client of the control socket: it finds a daemon and sends requests."""
