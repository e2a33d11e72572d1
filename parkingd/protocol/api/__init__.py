"""What the replicated store exchanges with its driver: settings, facts and effects."""
