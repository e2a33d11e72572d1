"""What each node observes of cameras and other devices, shown on every node.

The reports are kept in memory. Only `open_faults` and `alarm_registers` record events.
"""
