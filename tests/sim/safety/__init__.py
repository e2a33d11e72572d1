"""The checkers that hold under any faults."""
