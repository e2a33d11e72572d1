"""The metadata of a lot: settings, gate claims, member names and feature levels."""
