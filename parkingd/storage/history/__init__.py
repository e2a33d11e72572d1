"""The tables of the journal and of the counts."""
