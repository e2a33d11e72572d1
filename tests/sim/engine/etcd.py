"""A fake etcd for strong mode: one in-memory log that responds as a quorum would."""

from parkingd.protocol.api.effects import Consult
from parkingd.protocol.api.facts import Consulted, LogRun

RUNS_MAX = 64


class FakeEtcd:
    """The agreed log. It retains the runs that hold the last ``kept`` events."""

    def __init__(self, kept: int = 1_000_000) -> None:
        self.end = ""
        self.runs: list[LogRun] = []
        self.kept = kept
        self.wish = ""

    def answer(self, asked: Consult) -> Consulted:
        """Compare and swap: append the run if the request names the current end of the log."""
        if asked.end == self.end:
            if asked.run is not None:
                assert asked.new_end.startswith(asked.run.head)
                self.runs.append(asked.run)
                self.end = asked.new_end
                oldest = asked.run.last - self.kept
                self.runs = [run for run in self.runs if run.last > oldest]
            return Consulted(asked.number, True, wish=self.wish if asked.run is not None else "")
        self.wish = asked.wish or self.wish
        newer = tuple(run for run in self.runs if run.last > asked.position)
        return Consulted(asked.number, False, self.end, newer[:RUNS_MAX])
