"""Recovery from a damaged, copied or rolled-back database."""
