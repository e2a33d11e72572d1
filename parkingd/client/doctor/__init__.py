"""`doctor`: the checks of a technician, as one procedure."""
