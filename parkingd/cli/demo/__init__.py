"""`parkingd-ctl demo`: replays a day of a real car park on this machine."""
