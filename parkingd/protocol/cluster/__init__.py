"""Which nodes form the car park, and which of them serves each gate."""
