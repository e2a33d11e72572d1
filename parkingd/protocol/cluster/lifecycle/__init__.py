"""The lifecycle of a member: founding, merging, heartbeats, pauses and leaving."""
