"""Wall-clock time in a cluster whose machines may have wrong clocks.

A lane computer often has no battery for its clock and no time server. Three problems follow:

1. Which clock is right? `selection` chooses among the clocks of the members, and
   `cluster_clock` gives the node that time. `evidence` says whether its own clock has been set.
2. When may data expire? `lower_bound` keeps a lower bound of the current time on disk.
3. What happens to events with a wrong time? `offsets` records which clock offset each own
   event used, and `reconcile.restamping` restamps those events when the error is known.

The order of events does not depend on any of this: see `parkingd.core.time.hybrid`.
"""
