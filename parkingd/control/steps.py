"""Long work on the event loop, in steps between which the lanes are served."""

import asyncio
from collections.abc import Callable, Generator

from parkingd.system.request_errors import fail_request


def run_in_steps[T](
    steps: Generator[None, None, T],
    then: Callable[[T | None], None],
    is_wanted: Callable[[], bool] = lambda: True,
) -> None:
    """Run one step in each iteration of the loop, and pass the result to ``then``. After an
    unexpected exception, ``then`` gets None."""
    if not is_wanted():
        return
    try:
        next(steps)
    except StopIteration as end:
        then(end.value)
    except Exception as error:  # noqa: BLE001 - see `request_errors`
        fail_request("steps", error)
        then(None)
    else:
        asyncio.get_running_loop().call_soon(run_in_steps, steps, then, is_wanted)
