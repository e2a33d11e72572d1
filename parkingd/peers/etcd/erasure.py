"""Erases forgotten plates from the agreed log in etcd, as background work.

The hash chain covers each event in its erased form (see `core.lot.agreed_log`), so a run can be
rewritten without a change of any head. Every node does this. A rewrite compares the run's value, so
it neither undoes another node's nor brings back a run that was deleted.
"""

import asyncio
import logging
from collections.abc import Callable
from typing import Final

from parkingd.core.lot.agreed_log import AGREED
from parkingd.core.state.lot_state import LotState
from parkingd.errors import WireError
from parkingd.peers.etcd.client import Etcd
from parkingd.protocol.replica.known_erasures import CutOffs, KnownErasures
from parkingd.system.pace import Pace

POLL_S: Final = 2.0
RETRY_S: Final = 30.0

_log = logging.getLogger("parkingd")


async def keep_erased(etcd: Etcd, state: Callable[[], LotState]) -> None:
    """Erase the plates at the start and after each erasure, until the task is cancelled."""
    done: object = None
    while True:
        await asyncio.sleep(POLL_S)
        if done is not (stamp := state().stays.erasure_stamp):
            try:
                await erase_plates(etcd, KnownErasures.of(state()))
                done = stamp
            except (OSError, WireError) as error:
                _log.warning("etcd_not_erased", extra={"values": {"reason": str(error)}})
                await asyncio.sleep(RETRY_S)


async def erase_plates(etcd: Etcd, known: KnownErasures) -> None:
    """Erase these plates from every run, unless a node has done so. Raises OSError or WireError."""
    if not known.registers or (digest := known.digest()) == await etcd.read_erased():
        return
    cut_offs, pace, after = CutOffs(known), Pace(), 0
    pace.begin_step()
    while runs := await etcd.read_runs(after):
        for run in runs:
            if changed := cut_offs.erased_events(AGREED, run.first, run.events):
                events = (changed.get(seq, it) for seq, it in enumerate(run.events, run.first))
                if not await etcd.replace_run(run, run._replace(events=tuple(events))):
                    break
            after = run.last
            if not pace.has_time:
                pace.end_step()
                await asyncio.sleep(pace.wait_s)
                pace.begin_step()
    await etcd.write_erased(digest)
