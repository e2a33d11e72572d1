"""Licence plates: their normal form, and which plates a camera may confuse."""

# The `replay_day.py` of 0.1.0 and 0.2.0 imports this name from here.
from parkingd.core.plates.normalization import normalise_plate

__all__ = ["normalise_plate"]
