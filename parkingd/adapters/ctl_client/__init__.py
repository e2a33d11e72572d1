"""What `parkingd-ctl` and the Python interface share as clients of a daemon."""
