"""The repair of events that a wrong clock has stamped."""
