"""The implementations of the parkingd-ctl commands."""
