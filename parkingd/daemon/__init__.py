"""The process around one node: start, event loop and shutdown."""
