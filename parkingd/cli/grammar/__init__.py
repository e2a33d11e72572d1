"""The command-line grammar of parkingd-ctl."""
