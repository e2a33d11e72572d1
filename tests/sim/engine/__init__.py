"""The simulated machines, disks, clocks and network."""
