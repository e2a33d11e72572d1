"""Client requests: the commands that change the lot, and the queries that read it."""
