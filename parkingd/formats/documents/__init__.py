"""Outcomes as JSON documents."""
