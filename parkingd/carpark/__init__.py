"""Pure state machines for cars and people: admission, lanes, warnings and operator commands."""
