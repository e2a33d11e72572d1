"""Named indexes into the rows of answers, which are plain tuples: see `carpark.api.outcomes`."""

# VehicleRow and UnmatchedRow. A ListedRow also begins with its plate.
ROW_PLATE, ROW_TIME, ROW_GATE, ROW_NODE = range(4)
ROW_DOT = slice(4, 6)
ROW_CONFLICT = 6
ROW_ALIKE = 6

# ListedRow.
LISTED_ACCESS, LISTED_GROUP, LISTED_NODE, LISTED_TIME = 1, 3, 5, 6

# LogRow.
LOG_DOT = slice(0, 2)
LOG_TYPE, LOG_PLATE, LOG_DETAIL = 3, 4, 6
