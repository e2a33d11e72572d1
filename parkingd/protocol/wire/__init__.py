"""The messages between nodes, their encoding and their validation."""
