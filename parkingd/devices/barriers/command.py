"""A relay on this machine, such as a GPIO pin or a USB board, which a program pulses.

The ``[barriers.N]`` tables of the node's own file name the programs. They are never replicated, so
no client and no other node can choose what a node executes. A program runs without a shell, and
its arguments are passed exactly as they are written.
"""

import contextlib
import logging
import os
import shutil
import signal
import subprocess
from dataclasses import dataclass
from typing import Final

from parkingd.core.lot.device_tables import gate_number
from parkingd.core.lot.relay_tables import BARRIER_KEYS
from parkingd.core.lot.table_keys import CheckedTable, Key
from parkingd.devices.barriers.failure import DeviceError, check_deadline
from parkingd.errors import ConfigError, UsageError
from parkingd.protocol.api.device_refusals import BarrierFault

RUN_S: Final = 2.0
"""The time for a program to close and open the relay. Then it gets SIGTERM."""
TERMINATE_S: Final = 0.2
"""The time between SIGTERM and SIGKILL, in which a program can still open the relay."""
ERROR_BYTES_MAX: Final = 1_000

KEYS: Final = {
    "command": Key("The program and its arguments.", (list, str), is_required=True),
    "input": BARRIER_KEYS["input"],
}

_log = logging.getLogger("parkingd")


@dataclass(frozen=True, slots=True)
class CommandRelay:
    """The driver of a relay that a local program pulses. The exit status 0 confirms the pulse."""

    gate: int
    command: tuple[str, ...]

    @property
    def table(self) -> dict[str, object]:
        """Its table in the configuration file."""
        return {"command": self.command, "input": "open-only"}

    @property
    def is_executable(self) -> bool:
        """Whether the program exists and may be executed."""
        return shutil.which(self.command[0]) is not None

    def read(self, _not_after_ms: int) -> None:
        """Check the program without running it."""
        if not self.is_executable:
            raise DeviceError(BarrierFault.UNREACHABLE, "its program is missing or not executable")

    def write(self, _length_ms: int, not_after_ms: int) -> None:
        """Run the program, which decides the length of the pulse."""
        with self._start(not_after_ms) as process:
            try:
                status = process.wait(RUN_S)
            except subprocess.TimeoutExpired:
                _terminate(process)
                detail = f"its program did not end within {RUN_S:g} s"
                raise DeviceError(BarrierFault.NO_ANSWER, detail) from None
            if status != 0:
                self._log_error_output(process)
                raise DeviceError(BarrierFault.REJECTED, f"its program ended with status {status}")

    def _start(self, not_after_ms: int) -> subprocess.Popen[bytes]:
        # The daemon's own variables may contain the cookie.
        inherited = {key: it for key, it in os.environ.items() if not key.startswith("PARKINGD_")}
        check_deadline(not_after_ms)
        try:
            return subprocess.Popen(
                self.command,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.PIPE,
                env=inherited | {"PARKINGD_GATE": str(self.gate)},
                start_new_session=True,
            )
        except OSError as error:
            detail = f"its program cannot be started: {error.strerror}"
            raise DeviceError(BarrierFault.UNREACHABLE, detail) from None

    def _log_error_output(self, process: subprocess.Popen[bytes]) -> None:
        """Log the program's standard error. The output goes only to this node's log, because it may
        contain a secret."""
        assert process.stderr is not None
        os.set_blocking(process.stderr.fileno(), False)
        output = (process.stderr.read(ERROR_BYTES_MAX) or b"").decode(errors="replace")
        values = {"gate": self.gate, "output": " ".join(output.split())}
        extra = {"values": values, "limit_key": f"barrier_{self.gate}"}
        _log.warning("barrier_command_failed", extra=extra)


def read_command_relays(tables: object, origin: str) -> tuple[CommandRelay, ...]:
    """The relays of the ``[barriers.N]`` tables. Raises ConfigError."""
    if not isinstance(tables, dict):
        raise ConfigError(f"{origin}: barriers is not a table", "write [barriers.1]")
    try:
        return tuple(_command_relay(f"barriers.{gate}", table) for gate, table in tables.items())
    except UsageError as error:
        raise ConfigError(f"{origin}: {error}", error.hint) from None


def _command_relay(name: str, table: object) -> CommandRelay:
    gate = gate_number(name)
    if isinstance(table, dict) and "host" in table:
        hint = "give a relay on the network to `parkingd-ctl devices apply`"
        raise UsageError(f"{name} can only have a command", hint)
    given = CheckedTable(table, KEYS, name)
    words = given.values["command"]
    if not (
        isinstance(words, list)
        and words
        and all(isinstance(word, str) and "\0" not in word for word in words)
    ):
        hint = 'give a list of strings, as ["/usr/local/bin/pulse", "17"]; no shell is used'
        raise given.invalid("command", hint)
    if "/" in words[0] and not os.path.isabs(words[0]):
        raise given.invalid("command", "give the absolute path of the program")
    return CommandRelay(gate, tuple(words))


def _terminate(process: subprocess.Popen[bytes]) -> None:
    """End a program and its children, so that none of them pulses later."""
    for number in (signal.SIGTERM, signal.SIGKILL):
        with contextlib.suppress(OSError, subprocess.TimeoutExpired):
            os.killpg(process.pid, number)
            process.wait(TERMINATE_S)
