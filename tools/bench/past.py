"""The past: an empty node copies 30 days of journal lines and counts from one member.

The lines are written into the member's stopped database, and it counts them before the copy begins.
The processor time is that of both daemons, from the joiner's start until it has the whole past.
Meanwhile a car arrives every 50 ms, at the gates and the two nodes in turn. The run fails if the
counts of the two nodes differ afterwards.
"""

import sqlite3
import time
from collections.abc import Iterator
from contextlib import closing
from itertools import count
from random import Random
from typing import Final, NamedTuple

from parkingd.client.control.client import ControlClient
from parkingd.protocol.api.settings import DAY_MS
from parkingd.protocol.values.lines import Occurrence
from parkingd.protocol.wire import codec
from parkingd.protocol.wire.messages import PastAsk, PastChanges
from parkingd.storage.disk.data_dir import DATABASE_FILE
from parkingd.storage.history.counts_table import put_counted_seq
from parkingd.storage.history.journal_table import greatest_seq, insert_lines
from tools.bench.cars import ask
from tools.bench.figures import BenchError, Figure
from tools.bench.idleness import wait_until_idle
from tools.bench.processes import CLUSTER, Lot, Node, equal_checksums, in_sync

DAYS: Final = 30
CARS_A_DAY: Final = 5_000
GATES: Final = 6
ARRIVAL_S: Final = 0.05
COPY_S: Final = 900.0


class Fill(NamedTuple):
    """The result of one run."""

    cpu_s: float
    enters_ms: list[float]
    """Ascending."""
    peak_mib: float


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Measure the copy of 5,000 cars a day, and of a tenth of that."""
    cars = CARS_A_DAY // 5 if quick else CARS_A_DAY
    small = [_fill(cars // 10) for _ in range(runs)]
    large = [_fill(cars) for _ in range(runs)]
    what = f"copy of {DAYS} days of {cars:,} cars"
    ratios = tuple(big.cpu_s / little.cpu_s for big, little in zip(large, small, strict=True))
    return [
        Figure("past", f"{what}: processor time", "s", tuple(it.cpu_s for it in large), must=30,
               note="of both daemons, including the joiner's start and the arriving cars"),
        Figure("past", f"{what}: relative to a tenth of the cars", "x", ratios, must=12),
        Figure("past", f"{what}: median `enter` meanwhile", "ms",
               tuple(it.enters_ms[len(it.enters_ms) // 2] for it in large)),
        Figure("past", f"{what}: longest `enter` meanwhile", "ms",
               tuple(it.enters_ms[-1] for it in large), must=50),
        Figure("past", f"{what}: the joiner's peak memory", "MiB",
               tuple(it.peak_mib for it in large)),
        Figure("past", "a round without changes", "B", (_idle_round_bytes(),), must=500,
               note="both frames as plaintext, with the largest numbers"),
    ]  # fmt: skip


def start_with_past(lot: Lot, cars_a_day: int, counted_days: int = DAYS) -> Node:
    """Start a daemon that has the lines of `DAYS` days, and wait until it has indexed them, and
    counted those of the last ``counted_days``. The others are stored as counted, without counts."""
    (ann,) = lot.start_all("ann")
    ann.stop()
    (path,) = lot.home.rglob(DATABASE_FILE)
    with closing(sqlite3.connect(path)) as connection, connection:
        connection.execute("PRAGMA cache_size = -200000")
        for day, lines in enumerate(_days(cars_a_day, greatest_seq(connection) + 1)):
            insert_lines(connection, lines)
            if day < DAYS - counted_days:
                put_counted_seq(connection, lines[-1].seq)
    (ann,) = lot.start_all("ann")
    with closing(ann.connect()) as client:
        _totals(client)
    wait_until_idle(ann.pid)
    return ann


def _fill(cars_a_day: int) -> Fill:
    with Lot("--gates", str(GATES), "--spaces", "100000") as lot:
        ann = start_with_past(lot, cars_a_day)
        source = ann.connect()
        before_s = sum(ann.cpu_s())
        bob = lot.start("bob")
        joiner = bob.connect()
        in_sync(joiner, 2)
        enters_ms = _enter_until_copied(source, joiner)
        cpu_s = sum(ann.cpu_s()) - before_s + sum(bob.cpu_s())
        equal_checksums([source, joiner])
        if _totals(joiner) != _totals(source):
            raise BenchError("the counts differ after the copy")
        return Fill(cpu_s, sorted(enters_ms), bob.peak_rss_bytes() / 2**20)


def _days(cars_a_day: int, first_seq: int) -> Iterator[list[Occurrence]]:
    """The lines of each day. Half of the cars come every day, and one in twenty is denied once."""
    rng, seqs = Random(1), count(first_seq)
    began_ms = round(time.time() * 1000) - DAYS * DAY_MS
    for day in range(DAYS):
        passings = []
        for car in range(cars_a_day):
            plate = f"R{car:06}" if car % 2 else f"V{rng.randrange(10**7):07}"
            at_ms = began_ms + day * DAY_MS + round(rng.triangular(5, 18, 9) * 3_600_000)
            stay_s = rng.randrange(600, 20_000)
            passings.append((at_ms, "admitted", plate, ()))
            passings.append((at_ms + stay_s * 1000, "exited", plate, (("stay_s", stay_s),)))
            if car % 20 == 0:
                passings.append((at_ms - 9_000, "denied", plate, ()))
        lines = []
        for (at_ms, type_, plate, detail), seq in zip(sorted(passings), seqs, strict=False):
            gate = rng.randint(1, GATES)
            origin, event = 2**60 + gate % 3, None if type_ == "denied" else seq
            where = (gate, f"lane-{gate % 3}", origin, event)
            lines.append(
                Occurrence(seq, at_ms, type_, plate, *where, None, rng.randbytes(16), detail)
            )
        yield lines


def _enter_until_copied(source: ControlClient, joiner: ControlClient) -> list[float]:
    """The duration of each `enter`, in milliseconds."""
    took_ms: list[float] = []
    until_s = time.monotonic() + COPY_S
    for car in count():
        began_s = time.monotonic()
        ask((source, joiner)[car % 2], "enter", {"plate": f"N{car}", "gate": 1 + car // 2 % GATES})
        took_ms.append((time.monotonic() - began_s) * 1000)
        if car % 4 == 0 and ask(joiner, "status")["past"]["complete"]:
            break
        if began_s > until_s:
            raise BenchError("the copy has not ended")
        time.sleep(ARRIVAL_S)
    return took_ms


def _totals(client: ControlClient) -> object:
    """The counts of all quarters."""
    answer = ask(client, "counts", {"since_ms": 0}, COPY_S)
    return {key: value for key, value in answer.items() if key not in ("node", "at")}


def _idle_round_bytes() -> int:
    most = 2**48
    return sum(
        len(codec.encode(it, cluster=CLUSTER, name="lane-12", replica=2**63, incarnation=most))
        for it in (PastAsk(most, most, most), PastChanges(most, most, most, ()))
    )
