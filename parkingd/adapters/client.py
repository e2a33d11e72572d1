"""The released import path of the control socket's client."""

from contextlib import nullcontext

from parkingd.client.control.client import *  # noqa: F403

# Names of 0.3.0 that the client does not need.
RELAY_WATCH_S = 0.05
no_collection = nullcontext
