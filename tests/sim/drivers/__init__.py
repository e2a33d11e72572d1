"""The benchmark's day of drivers on scripted nodes, and the tests of its judge."""
