"""A day of drivers at a car park whose devices half work.

`plan` and `judge` are pure. `row` plays the plan on the real daemons of `site`, and the tests play
it on scripted nodes.
"""
