"""`parkingd-ctl demo`: replays a real car park's occupancy with invented plates."""
