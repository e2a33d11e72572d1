"""Keeps a fault open until there is evidence of its repair.

Most faults are found again within seconds of a start. The faults in this module show only at rare
moments, or only to another machine, so the restart or death of a node would make them look
repaired. A *subject* names what can fail, and a *fault* is a short text that describes the failure.
Times are cluster time.
"""

from parkingd.carpark.device_status.alarm_registers import AlarmRegisters, tag
from parkingd.core.time.ids import Now
from parkingd.protocol.clock.cluster_clock import ClusterClock


class OpenFaults:
    """The open faults of the whole car park, one register for each subject."""

    def __init__(self, clock: ClusterClock, registers: AlarmRegisters) -> None:
        self._clock = clock
        self.registers = registers

    def open(self, subject: str, fault: str, seen_ms: int = 0) -> None:
        """Note a fault, with its time for `close_if_older`. An equal open fault keeps its time."""
        if fault != self.get(subject):
            self.registers.put(_key(subject), f"{max(0, seen_ms)} {fault}")

    def close(self, subject: str) -> None:
        """Note that the subject works now."""
        if self.get(subject):
            self.registers.put(_key(subject), "")

    def get(self, subject: str) -> str:
        """The open fault; empty if there is none."""
        fault, _ = self._read(subject)
        return fault

    def seen_ms(self, subject: str) -> int:
        """The time of the open fault; 0 if there is none."""
        _, seen_ms = self._read(subject)
        return seen_ms

    def close_if_older(self, subject: str, worked_ms: int, now: Now) -> None:
        """Close the subject's fault if the subject has worked since. ``worked_ms`` is when it last
        worked; 0 if that is unknown. A fault that is dated far in the future came from a wrong
        clock, and counts as older."""
        fault, seen_ms = self._read(subject)
        if fault and worked_ms:
            is_misdated = seen_ms > self._clock.cluster_time_ms(now) + 60_000
            if worked_ms >= seen_ms or is_misdated:
                self.close(subject)

    def _read(self, subject: str) -> tuple[str, int]:
        if not (text := self.registers.get(_key(subject))):
            return "", 0
        time, _, fault = text.partition(" ")
        return (fault, int(time)) if time.isdecimal() else ("", 0)


def _key(subject: str) -> str:
    return "f" + tag(subject, 13)
