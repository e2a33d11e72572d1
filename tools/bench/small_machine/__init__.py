"""The row ``smallmachine``: two used nodes with a slow processor and a cheap memory card."""
