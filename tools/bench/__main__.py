"""The benchmark: ``python -m tools.bench`` measures real daemons through their public interfaces.

Each figure is printed with its target, if it has one. A missed target is not a failure: the exit
status is 1 only if a run itself failed.
"""

import argparse
import json
import secrets
import signal
import sys
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any, Final

from parkingd.client.errors import Error
from tests.system.upgrade.release import PREVIOUS
from tools.bench import (
    arrivals,
    beside_etcd,
    calls,
    comparison,
    cost,
    dashboard,
    decisions,
    estimate,
    failover,
    group_limit,
    growth,
    heartbeats,
    idle,
    importing,
    joining,
    lane,
    large_cluster,
    latency,
    leaving,
    list_import,
    machine,
    memory,
    month,
    office,
    overhead,
    past,
    reading,
    remote,
    repair,
    restart,
    scraping,
    shared_address,
    simulator,
    starting,
    stream,
    strong,
    strong_load,
    thaw,
)
from tools.bench.drivers import row as drivers
from tools.bench.figures import BenchError, Figure, Unavailable, table
from tools.bench.processes import Lot
from tools.bench.small_machine import row as small_machine
from tools.bench.verbs import row as verbs
from tools.bench.versions import TREE, VERSIONS, use

Measure = Callable[..., list[Figure]]

ROWS: Final[dict[str, Measure]] = {
    "latency": latency.measure,
    "idlecpu": latency.measure_idle,
    "calls": calls.measure,
    "stream": stream.measure,
    "etcd": beside_etcd.measure,
    "regulars": stream.measure_regulars,
    "import": importing.measure,
    "ctlimport": list_import.measure,
    "jsonimport": list_import.measure_json,
    "join": joining.measure,
    "join1m": joining.measure_many,
    "past": past.measure,
    "growth": growth.measure,
    "restart": restart.measure,
    "repair": repair.measure,
    "idle": idle.measure,
    "cost": cost.measure,
    "memory": memory.measure,
    "heartbeats": heartbeats.measure,
    "crowd": large_cluster.measure,
    "kill": failover.measure_kill,
    "freeze": failover.measure_freeze,
    "thaw": thaw.measure,
    "lane": lane.measure,
    "lanebusy": lane.measure_busy,
    "lanefaults": lane.measure_faults,
    "drivers": drivers.measure,
    "smallmachine": small_machine.measure,
    "address": shared_address.measure,
    "month": month.measure,
    "monthsize": month.measure_size,
    "limit": group_limit.measure,
    "decisions": decisions.measure,
    "countstall": estimate.measure_stalls,
    "countmemory": estimate.measure_memory,
    "leave": leaving.measure,
    "start": starting.measure,
    "startcpu": overhead.measure_start,
    "checkcpu": overhead.measure_check,
    "arrivals": arrivals.measure,
    "read": reading.measure,
    "command": reading.measure_command,
    "verbs": verbs.measure,
    "remote": remote.measure,
    "scrape": scraping.measure,
    "office": office.measure,
    "top": dashboard.measure,
    "topkill": dashboard.measure_kill,
    "topcut": dashboard.measure_cut,
    "simulator": simulator.measure,
    "strong": strong.measure,
    "strongload": strong_load.measure_load,
    "strongleader": strong_load.measure_leader,
}
"""``import`` also measures the memory per car."""

LONG: Final = ("join1m",)
"""The rows that ``--quick`` skips."""

PAIRED: Final = (
    "latency",
    "idlecpu",
    "calls",
    "stream",
    "etcd",
    "memory",
    "lane",
    "lanebusy",
    "command",
    "import",
    "jsonimport",
    "restart",
    "kill",
    "freeze",
    "thaw",
    "leave",
    "startcpu",
    "checkcpu",
    "drivers",
    "smallmachine",
)
"""The rows that can measure a released version, for a comparison on the same machine."""

RUNS: Final = 3

STOPPED: Final = 130
"""The exit status after Ctrl-C. The figures measured so far are still printed."""


def main() -> int:
    """Run the measurements, print the table, and write JSON if requested."""
    args = _arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # SIGTERM also stops the daemons.
    Lot.directory, Lot.profile = args.directory, args.profile
    if args.profile is not None:
        args.profile.mkdir(parents=True, exist_ok=True)
    use(args.release or TREE)
    if args.release is not None:
        print(f"daemons        version {args.release}")
    here = machine.describe(args.directory)
    print(machine.text(here), end="\n\n", flush=True)
    figures: list[Figure] = []
    pairs: list[comparison.Pair] = []
    runs = 1 if args.quick else args.runs
    missing: list[dict[str, str]] = []
    failed = stopped = False
    for name in args.rows:
        begun = time.monotonic()
        print(f"{name} ...", end=" ", file=sys.stderr, flush=True)
        try:
            measure = partial(ROWS[name], quick=args.quick)
            if name == verbs.ROW:
                measure = partial(measure, seed=args.seed, only=args.requests)
            if args.compare:
                pairs += comparison.compare(partial(measure, 1), args.compare, runs)
            else:
                figures += measure(runs)
        except Unavailable as reason:
            missing.append({"row": name, "not_measured": str(reason)})
        except (BenchError, Error, AssertionError, OSError) as error:
            failed = True
            missing.append({"row": name, "failed": str(error)})
        except KeyboardInterrupt:
            stopped = True
            missing.append({"row": name, "not_measured": "interrupted"})
        print(f"{time.monotonic() - begun:.0f} s", file=sys.stderr, flush=True)
        if stopped:
            break
    here["load_at_end"] = machine.load()
    _report(args, here, figures, pairs, missing)
    return STOPPED if stopped else int(failed)


def _report(
    args: argparse.Namespace,
    here: dict[str, Any],
    figures: list[Figure],
    pairs: list[comparison.Pair],
    missing: list[dict[str, str]],
) -> None:
    print(f"load_at_end    {here['load_at_end']}\n")
    if figures:
        print(table(figures))
    if pairs:
        print(comparison.table(pairs, args.compare))
    for entry in missing:
        row, why = entry["row"], entry.get("failed") or entry["not_measured"]
        print(f"{row}: {'FAILED' if 'failed' in entry else 'not measured'}: {why}")
    if args.json is not None:
        document: dict[str, Any] = {
            "machine": here,
            "figures": [figure.document() for figure in figures],
            "missing": missing,
        }
        if args.compare:
            document |= {"versions": args.compare, "pairs": [pair.document() for pair in pairs]}
        args.json.write_text(json.dumps(document, indent=2) + "\n")


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tools.bench", description=__doc__)
    parser.add_argument("--rows", metavar="ROW,ROW", help=f"of {', '.join(ROWS)}; default: all")
    parser.add_argument("--runs", type=int, default=RUNS, help=f"runs per row; default: {RUNS}")
    parser.add_argument("--json", type=Path, metavar="FILE", help="also write the figures as JSON")
    parser.add_argument("--quick", action="store_true", help="one short run each, fewer cars")
    parser.add_argument("--directory", type=Path, help="parent of the daemons' data directories")
    parser.add_argument("--profile", type=Path, help="profile the daemons' loops into this folder")
    parser.add_argument(
        "--seed",
        type=int,
        default=secrets.randbelow(10**6),
        help="the seed of the data in the row verbs; default: a random one",
    )
    parser.add_argument(
        "--requests",
        default="",
        metavar="PATTERN",
        help="in the row verbs, time only the requests whose names match this regular expression",
    )
    versions = parser.add_mutually_exclusive_group()
    versions.add_argument(
        "--release",
        choices=[PREVIOUS],
        help=f"measure this version's programs in {', '.join(PAIRED)}",
    )
    versions.add_argument(
        "--compare",
        nargs=2,
        choices=VERSIONS,
        metavar=("OLD", "NEW"),
        help=f"alternate runs of those rows with two versions; each is a release or {TREE}",
    )
    args = parser.parse_args()
    is_paired = args.release or args.compare
    if args.rows is None and is_paired:
        args.rows = list(PAIRED)
    elif args.rows is None:
        args.rows = [name for name in ROWS if not (args.quick and name in LONG)]
    else:
        args.rows = args.rows.split(",")
    if sys.platform != "linux":
        parser.error("the benchmark requires Linux: it inspects processes through /proc and `ss`")
    if is_paired and not set(args.rows) <= set(PAIRED):
        parser.error(f"--release and --compare work only with the rows {', '.join(PAIRED)}")
    unknown = [name for name in args.rows if name not in ROWS]
    if unknown or args.runs < 1:
        parser.error(f"unknown row {unknown[0]!r}" if unknown else "--runs must be at least 1")
    return args


if __name__ == "__main__":
    sys.exit(main())
