"""The faults that a run injects, and the faults that are planted in the product."""
