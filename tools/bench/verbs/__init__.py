"""The row ``verbs``: every verb through every interface, at a usual site and at a large one."""
