"""Two small machines behind keepalived, with a month of cars, and an entrance for each."""

import random
import secrets
import sqlite3
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from datetime import UTC, datetime
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from parkingd.core.cars.request_retention import FORGOTTEN_MAX
from parkingd.devices.barriers.stand_in import StandInRelay
from parkingd.protocol.replica.request_expiry import RESTAMP_WAIT_MS
from parkingd.storage.disk.data_dir import DATABASE_FILE
from tests.support.polling import until
from tests.support.programs import terminate
from tests.system.net.network import Network, run
from tests.system.net.shared_address import ADDRESS, TOKEN, start_keepalived
from tools.bench.cars import ask
from tools.bench.figures import BenchError
from tools.bench.idleness import IDLE_SHARE
from tools.bench.processes import Lot, Node, ctl_command, in_sync, processor_s
from tools.bench.small_machine.hardware import SmallMachine
from tools.bench.small_machine.lanes import API, Lane
from tools.bench.versions import keepalived_configuration

NAMES: Final = ("lane-1", "lane-2")
DAYS: Final = 29
DAY_S: Final = 86_400
TICKETS: Final = 9_000
WORK_S: Final = 600.0
"""The longest time for a command, a backup or a start."""
AGEING_MARGIN: Final = 1.15
"""A node expires `FORGOTTEN_MAX` request ids a second, and a few less on a busy machine."""
GATE: Final = """
[gates.{gate}]
direction = "in"
plates = {{ plate = "plate", id = "id" }}
barrier = {{ kind = "shelly", host = "{relay}", input = "open-only" }}
"""


class Site:
    """The site is set up at full speed, and then slowed down. Before the second node joins, the
    first is started ``runs`` times, in turn with a new node."""

    def __init__(self, cars_a_day: int, runs: int, cleanup: ExitStack) -> None:
        self._cleanup = cleanup
        self._folder = Path(cleanup.enter_context(TemporaryDirectory(dir=Lot.directory)))
        network = cleanup.enter_context(closing(Network()))
        self.machines = {
            name: SmallMachine(network.add_machine(), self._folder / name, cleanup)
            for name in NAMES
        }
        self._lot = cleanup.enter_context(Lot())
        self._keepalived_logs: list[Path] = []
        self._tokens = self._folder / "tokens"
        self._tokens.touch(mode=0o600)
        self._tokens.write_text(f"lane {TOKEN}\n")
        in_sync(self._start_node(NAMES[0]).connect(), 1)
        self._add_a_month(cars_a_day)
        self._age_record(cars_a_day)
        self.new_starts_s, self.used_starts_s = self._time_starts(runs)
        self._start_both()
        self.lanes = self._add_lanes(network)
        self._wait_until_idle()
        for name in NAMES:
            self._start_keepalived(name)
            until(self.address_moves, "the first machine has the address")
        for machine in self.machines.values():
            machine.slow_down(cleanup)
        for lane in self.lanes:
            cleanup.callback(lane.close)
            lane.start()

    # --- what is counted -----------------------------------------------------------------

    def address_moves(self) -> int:
        """How often a machine has taken the address so far."""
        return sum(it.read_text().count("Entering MASTER STATE") for it in self._keepalived_logs)

    def gate_moves(self) -> int:
        """How often a node has claimed a gate so far."""
        return sum(len(it.events("gate_claimed")) for it in self._lot.daemons)

    # --- the work ------------------------------------------------------------------------

    def back_up(self) -> None:
        """Delete the daily backups, so that both nodes make one at once, and wait for those."""
        folders = [it.data / "backups" for it in self.machines.values()]
        for folder in folders:
            for path in folder.glob("*.db"):
                path.unlink()
        try:
            until(lambda: all(any(it.glob("*.db")) for it in folders), "both have a backup", WORK_S)
        except AssertionError as error:  # The row reports it, and measures its other phases.
            raise BenchError(str(error)) from error

    def renew_tickets(self, count: int) -> None:
        """Import a new end for this many tickets."""
        rows = (f"{_plate(it)},Holder {it},2099-12-31,contract {it}" for it in range(count))
        file = self._file("plate,holder,valid until,note", *rows)
        self._ctl("list", "import", file, "--column", "reason=note")

    def report(self) -> None:
        """Ask for the month by day, and by group."""
        self._ctl("report", "--since", f"{DAYS}d")
        self._ctl("report", "--since", f"{DAYS}d", "--by", "group")

    def restart(self) -> float:
        """Kill both machines, and start them again. Returns the wall time of the start."""
        for name, machine in self.machines.items():
            machine.kill()
            self._lot.nodes[name].process.wait()
            run(*machine.host.prefix, "ip", "addr", "flush", "to", ADDRESS)
            machine.forget_cache()
        began_s = time.time()
        for name in NAMES:
            self._start_node(name)
            self._start_keepalived(name)
        return began_s

    # --- set-up --------------------------------------------------------------------------

    def _start_node(self, name: str, other_lot: Lot | None = None) -> Node:
        machine, lot = self.machines[name], other_lot or self._lot
        data = machine.data.with_name("other") if other_lot else machine.data
        lot.flags = (
            *("--gates", str(len(NAMES)), "--spaces", "5000"),
            *("--data-dir", str(data), "--backup-dir", str(data / "backups")),
            *("--api", f"0.0.0.0:{API.port}", "--api-tokens", str(self._tokens)),
        )
        return lot.start(name, machine=machine.limited)

    def _start_both(self) -> None:
        clients = [self._start_node(name).connect() for name in NAMES]
        for client in clients:
            in_sync(client, len(NAMES), WORK_S)
        until(lambda: ask(clients[-1], "status")["past"]["complete"], "the past is copied", WORK_S)

    def _start_keepalived(self, name: str) -> None:
        files = self._folder / f"keepalived-{len(self._keepalived_logs)}"
        process = start_keepalived(self.machines[name].host, files, keepalived_configuration())
        self._cleanup.callback(terminate, process)
        self._keepalived_logs.append(files.with_suffix(".log"))

    def _add_a_month(self, cars_a_day: int) -> None:
        """Every second car has a ticket, and each stays for up to eight hours."""
        draw, first_s = random.Random(0), time.time() - DAYS * DAY_S - 8 * 3600
        rows = []
        for number in range(DAYS * cars_a_day):
            plate = _plate(draw.randrange(TICKETS) if number % 2 else TICKETS + number)
            came_s = first_s + number * DAY_S / cars_a_day
            left_s = came_s + 60 * draw.randrange(20, 480)
            rows.append(f"{plate},1,{_stamp(came_s)},{_stamp(left_s)}")
        self._ctl("set", "count", "likely")
        self._ctl("list", "import", self._file("plate", *map(_plate, range(TICKETS))))
        self._ctl("import", self._file("plate,gate,time,exit-time", *rows))

    def _age_record(self, cars_a_day: int) -> None:
        """Let the first node expire what it keeps for only a day, and stop it. The import has left
        two request ids for each car of the month. Tombstones are thinned faster than those expire.
        """
        machine = self.machines[NAMES[0]]
        # A lone node expires nothing on its first day, unless it has booted since: then its record
        # confirms its clock.
        self._lot.nodes[NAMES[0]].stop()
        machine.renew_boot_id()
        in_sync((node := self._start_node(NAMES[0])).connect(), 1)
        time.sleep(RESTAMP_WAIT_MS / 1000 + AGEING_MARGIN * 2 * DAYS * cars_a_day / FORGOTTEN_MAX)
        node.stop()
        with closing(sqlite3.connect(machine.data / DATABASE_FILE)) as database:
            (ids,) = database.execute("SELECT count(*) FROM request").fetchone()
        if ids > 2 * 2 * cars_a_day:
            raise BenchError(f"the node still has {ids:,} request ids, more than those of two days")

    def _time_starts(self, runs: int) -> tuple[tuple[float, ...], tuple[float, ...]]:
        """The times to the first car on the slow machine: of a new node, and of the used one."""
        with Lot() as new, ExitStack() as slow:
            self._first_car_s(new)  # This start creates the database.
            self.machines[NAMES[0]].slow_down(slow)
            pairs = [(self._first_car_s(new), self._first_car_s(None)) for _ in range(runs)]
        new_s, used_s = zip(*pairs, strict=True)
        return new_s, used_s

    def _first_car_s(self, other_lot: Lot | None) -> float:
        self.machines[NAMES[0]].forget_cache()
        began_s = time.monotonic()
        node = self._start_node(NAMES[0], other_lot)
        answer = ask(node.connect(), "enter", {"plate": secrets.token_hex(5), "gate": 1}, WORK_S)
        first_s = time.monotonic() - began_s
        node.stop()
        if answer["decision"] != "admitted":
            raise BenchError(f"the first car after the start was denied: {answer['reason']}")
        return first_s

    def _add_lanes(self, network: Network) -> list[Lane]:
        devices, lanes, gates = network.add_machine(), [], []
        with ThreadPoolExecutor(1, initializer=devices.enter) as there:
            for gate in range(1, len(NAMES) + 1):
                lanes.append(lane := Lane(gate, devices))
                relay = there.submit(StandInRelay, "", 0, lane.on_pulse).result()
                self._cleanup.enter_context(relay)
                gates.append(GATE.format(gate=gate, relay=f"{devices.address}:{relay.port}"))
        self._ctl("devices", "apply", self._file(*gates, suffix=".toml"))
        self._ctl("set", "address", ADDRESS)
        return lanes

    def _wait_until_idle(self) -> None:
        def is_idle() -> bool:
            before_s = [processor_s(it.pid) for it in self._lot.nodes.values()]
            time.sleep(5)
            after_s = (processor_s(it.pid) for it in self._lot.nodes.values())
            return all(b - a < 5 * IDLE_SHARE for a, b in zip(before_s, after_s, strict=True))

        until(is_idle, "both nodes are idle", WORK_S)

    def _file(self, *lines: str, suffix: str = ".csv") -> str:
        path = self._folder / f"input{suffix}"
        path.write_text("\n".join([*lines, ""]))
        return str(path)

    def _ctl(self, *words: str) -> None:
        """Run parkingd-ctl at the first node, with its default timeouts."""
        line = [ctl_command(), *words, "--control", f"ipc://{self._lot.nodes[NAMES[0]].control}"]
        ended = subprocess.run(line, capture_output=True, text=True, timeout=WORK_S, check=False)
        if ended.returncode:
            raise BenchError(f"{' '.join(words[:2])} failed: {ended.stderr[-300:]}")


def _plate(number: int) -> str:
    letters = "".join(chr(ord("A") + number // 26**place % 26) for place in range(4))
    return f"{letters}{100 + number * 7 % 900}"


def _stamp(at_s: float) -> str:
    return datetime.fromtimestamp(int(at_s), UTC).isoformat()
