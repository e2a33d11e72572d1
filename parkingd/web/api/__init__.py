"""The HTTP API: the verbs of the control socket for cameras, ticket systems and other programs."""
