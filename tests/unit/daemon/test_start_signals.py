"""A signal is not lost between two start attempts."""

import asyncio
import signal

import pytest

from parkingd.daemon.shutdown import Shutdown
from tests.support.polling import until_async


@pytest.mark.parametrize("turns", range(5))
def test_a_signal_reaches_the_next_attempt_at_every_turn_of_the_loop(turns: int) -> None:
    async def run() -> None:
        loop = asyncio.get_running_loop()
        Shutdown(loop, leave=lambda: None, reload=lambda: None)
        signal.raise_signal(signal.SIGTERM)
        for _ in range(turns):
            await asyncio.sleep(0)
        following = Shutdown(loop, leave=lambda: None, reload=lambda: None)
        await until_async(lambda: following.is_requested)

    asyncio.run(run())
