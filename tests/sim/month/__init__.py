"""An ordinary month: simulated traffic, cameras that err, and the true number of cars."""
