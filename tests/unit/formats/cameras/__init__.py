"""Tests of the readers of camera messages."""
