"""The HTTP API: the verbs of the control socket for cameras, barriers and ticket systems."""
