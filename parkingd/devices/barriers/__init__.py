"""Barriers and signs: the requests that switch a relay, and the threads that send them."""
