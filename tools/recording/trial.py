"""The steps of the README's trial, and what each must show."""

from typing import Final

from tools.recording.recorder import Recorder
from tools.recording.terminals import Terminals

TITLE: Final = "Three nodes of parkingd: a write, a read on another node, a kill and a partition"

NODES: Final = ("larry", "gary", "harry")
CTL: Final = "ctl"

TERMINALS: Final = {**dict.fromkeys(NODES, 3), CTL: 24}
"""The height of each terminal."""

BALANCED: Final = rf"(?s)(?=.*served +{')(?=.*served +'.join(NODES)})"
"""Matches a dashboard on which each node serves a gate."""


def record(terminals: Terminals) -> Recorder:
    """Play the trial. Raises TimeoutError if a terminal does not show what the README says."""
    titles = {name: f"{name}'s terminal" for name in NODES} | {CTL: "the fourth terminal"}
    recorder = Recorder(terminals, titles)
    for step in (_start, _write_and_read, _kill_the_writer, _partition):
        step(recorder)
    return recorder


def _start(recorder: Recorder) -> None:
    recorder.caption = "1. Start three nodes. They find each other."
    for name in NODES:
        recorder.type(name, f"parkingd --name {name}")
        recorder.until(name, r"\d\d:\d\d:\d\d")
    recorder.until("harry", "gate")
    recorder.hold(2)


def _write_and_read(recorder: Recorder) -> None:
    recorder.caption = "2. Write a car on gary, and read it on harry."
    recorder.type(CTL, "parkingd-ctl track ABC123 1")
    recorder.until(CTL, "using gary", "^time ")
    recorder.hold(2)
    recorder.type(CTL, "parkingd-ctl --name harry vehicles")
    recorder.until(CTL, r"^ABC123 .* gary ")
    recorder.hold(3)
    recorder.type(CTL, "parkingd-ctl top")
    recorder.until(CTL, "^gary: ", "all 3 equal", BALANCED)
    recorder.hold(3)


def _kill_the_writer(recorder: Recorder) -> None:
    recorder.caption = (
        "3. Kill gary with Ctrl-\\. The others keep its car, and take over its gates."
    )
    recorder.hold(1.5)
    recorder.press("gary", "C-\\")
    recorder.until(CTL, "^harry: .* gary is dead", "1/100 inside", "4 served", "Replicas  gary")
    recorder.hold(5)
    recorder.caption = "4. Start gary again. It catches up."
    recorder.type("gary", "parkingd --name gary")
    recorder.until(CTL, "all 3 equal", "all is well", BALANCED)
    recorder.hold(3)
    recorder.press(CTL, "q")


def _partition(recorder: Recorder) -> None:
    recorder.caption = "5. Cut larry off for 30 s, and write a car on each side."
    recorder.type(CTL, "parkingd-ctl --name larry isolate 30s")
    recorder.type(CTL, "parkingd-ctl --name larry track WEST1 1")
    recorder.type(CTL, "parkingd-ctl --name gary track EAST2 2")
    recorder.until(CTL, "^plate +EAST2")
    recorder.hold(2)
    recorder.type(CTL, "parkingd-ctl top")
    recorder.until(CTL, "2/100 inside", "larry is isolated and lacks", "CARS")
    recorder.caption = "6. Each side has two cars, and lacks events of the other."
    recorder.hold(5)
    recorder.until(CTL, "3/100 inside", "all 3 equal", "all is well")
    recorder.caption = "7. The partition has ended. All three nodes have all three cars."
    recorder.hold(6)
