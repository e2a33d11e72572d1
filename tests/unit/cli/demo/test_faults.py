"""The demo's keys that kill, freeze and isolate a node."""

from parkingd.cli.demo.faults import Faults
from parkingd.cli.demo.nodes import NAMES


class FakeLanes:
    def __init__(self) -> None:
        self.alive = list(NAMES)
        self.calls: list[str] = []

    def kill(self, name: str) -> None:
        self.alive.remove(name)
        self.calls.append(f"kill {name}")

    def freeze(self, name: str) -> None:
        self.alive.remove(name)
        self.calls.append(f"freeze {name}")

    def start_unsynced(self, name: str) -> None:
        self.alive.append(name)
        self.calls.append(f"start {name}")

    def thaw(self, name: str) -> None:
        self.alive.append(name)
        self.calls.append(f"thaw {name}")

    def call(self, name: str, verb: str, args: dict[str, int]) -> None:
        self.calls.append(f"{verb} {name} {args['duration_s']}")


def pressed(keys: str, duration_s: float = 600) -> tuple[Faults, FakeLanes]:
    lanes = FakeLanes()
    faults = Faults(lanes, duration_s)
    for key in keys:
        faults.keys[key]()
    faults.apply()
    return faults, lanes


def test_a_key_ends_its_own_fault_and_replaces_another() -> None:
    _, lanes = pressed("xxif")
    assert lanes.calls == [
        *("kill harry", "start harry"),
        *("isolate harry 600", "isolate harry 0", "freeze harry"),
    ]


def test_a_fault_ends_by_itself() -> None:
    faults, lanes = pressed("fnx", duration_s=0)
    faults.apply()
    assert lanes.calls == ["freeze harry", "kill larry", "thaw harry", "start larry"]


def test_the_last_running_node_is_spared_and_the_end_of_the_demo_ends_all_faults() -> None:
    faults, lanes = pressed("xnfnx")
    assert lanes.alive == ["gary"]
    faults.end_all()
    assert sorted(lanes.alive) == sorted(NAMES)


def test_the_line_names_the_keys_the_node_and_its_fault() -> None:
    faults, _ = pressed("ni")
    assert faults.is_used
    words = " ".join(faults.picture().plain.split())
    assert words.startswith("Faults: x kill f freeze i isolate larry n next larry isolated ")
    assert not pressed("n")[0].is_used
