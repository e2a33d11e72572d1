"""Client code shared by `parkingd-ctl` and the Python interface."""
