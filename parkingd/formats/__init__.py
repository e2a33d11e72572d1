"""Translation between external formats and values."""
