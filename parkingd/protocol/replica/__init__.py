"""One node's copy of the state, with its event log and the values that it saves."""
