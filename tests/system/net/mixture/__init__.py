"""Randomised traffic and faults for real daemons, drawn from one seed: see `__main__`."""
