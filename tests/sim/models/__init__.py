"""Seeded stateful tests that compare a scripted node with a reference."""
