"""The checkers of deadlines and exact answers, which hold within the fault model."""
