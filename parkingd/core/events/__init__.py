"""The events that change the state, and the records that they leave."""
