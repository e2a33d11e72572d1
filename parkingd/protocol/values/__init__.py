"""The values that all parts share: limits, lines, counts, and the meanings of a removal."""
