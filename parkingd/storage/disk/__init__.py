"""The data directory, failures and latency of the disk, and the basics of SQLite."""
