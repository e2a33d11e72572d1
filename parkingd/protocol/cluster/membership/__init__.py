"""Membership: peer discovery, the hello handshake and failure detection."""
