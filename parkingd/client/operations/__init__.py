"""The operations that parkingd-ctl, the Python interface and the HTTP API share."""
