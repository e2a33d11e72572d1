"""The two entrances of a daemon, and what each tells the node about a client that gives up.

A client of the control socket states its deadline and the time of its first attempt. An HTTP client
states neither: the node learns when the request arrived, and that the connection has closed.
"""

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from parkingd.carpark.api.commands import Command, RecordExit, Track
from parkingd.control.calls import ANSWER_S

if TYPE_CHECKING:
    from tests.sim.engine.machine import Machine


class SentRequest(NamedTuple):
    """One attempt of a client, on its way to a node. Times are those of the simulation."""

    handle: int
    command: Command
    first_ms: int
    """The time of the client's first attempt."""
    sent_ms: int
    until_ms: int
    """When the client gives up."""
    is_http: bool

    def as_read(self, machine: Machine, time_ms: int) -> tuple[Command, int, int | None]:
        """The command, deadline and arrival that the daemon submits if it reads the request now."""
        mono_ms, command = machine.clock.mono_ms, self.command
        if isinstance(command, Track | RecordExit):
            asked_ms = mono_ms(self.sent_ms if self.is_http else self.first_ms)
            command = replace(command, asked_ms=asked_ms)
        if self.is_http and time_ms < self.until_ms:
            return command, mono_ms(time_ms) + int(ANSWER_S * 1_000), mono_ms(self.sent_ms)
        return command, mono_ms(self.until_ms), None
