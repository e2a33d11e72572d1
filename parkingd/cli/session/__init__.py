"""One invocation of parkingd-ctl and its connection to the daemon."""
