"""Checks whether cars get through, now and after the loss of a machine."""
