"""The database of the replicated state: its format, rows and checksums."""
