"""A year of a car park on three real daemons, with clocks that leap."""
