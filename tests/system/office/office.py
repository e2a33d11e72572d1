"""A car park with one day of history, for the web page.

``python -m tests.system.office.office FOLDER`` saves screenshots of the page for a phone and a wall
display, in light and dark themes. ``docs/images/page.png`` is the wall display in the light theme.
"""

import random
import sys
import tempfile
import time
from datetime import UTC, datetime
from math import cos, pi
from pathlib import Path
from typing import Final

from tests.support.harness import Cluster, Daemon
from tests.system.office.browser import Browser

SPACES: Final = 180
CARS: Final = 900
GATES: Final = {1: "North, in", 2: "North, out", 3: "River bank"}
SCREENS: Final = {"phone": (390, 844, 2.0), "wall": (1920, 1080, 1.0)}


def day_of_cars(now_s: float, seed: int = 7) -> str:
    """A table to import: most cars come six hours ago, and some are still inside."""
    rng = random.Random(seed)
    moves: list[tuple[float, int, int, str]] = []
    cars = 0
    while cars < CARS:
        ago_s = rng.uniform(300, 86_000)
        if rng.random() > 0.08 + (1 + cos((ago_s / 3_600 - 6) * pi / 8)) / 2 * (ago_s < 50_400):
            continue
        cars += 1
        bank = rng.random() < 0.25
        moves.append((now_s - ago_s, cars, 3 if bank else 1, "in"))
        left_s = now_s - ago_s + rng.lognormvariate(8.4, 0.7)
        if left_s < now_s:
            moves.append((left_s, cars, 3 if bank else 2, "out"))
    lines = ["plate,gate,time,direction"]
    for at_s, car, gate, direction in sorted(moves):
        time_ = datetime.fromtimestamp(at_s, UTC).isoformat(timespec="seconds")
        lines.append(f"KA{car:05d},{gate},{time_},{direction}")
    return "\n".join(lines) + "\n"


def open_office(cluster: Cluster) -> list[Daemon]:
    """Start three nodes, and import their day."""
    daemons = [
        cluster.start(name, "--ops", 0, "--spaces", SPACES)
        for name in ("lane-1", "lane-2", "office")
    ]
    for daemon in daemons:
        daemon.wait_for("members=3", "synced", "gates=4")
    for gate, name in GATES.items():
        daemons[0].read("set", "gate-name", gate, name)
    table = cluster.root / "day.csv"
    table.write_text(day_of_cars(time.time()), encoding="utf-8")
    daemons[0].read("import", str(table))
    return daemons


def url(daemon: Daemon) -> str:
    """The URL of the page that this daemon serves."""
    host, port = daemon.address("ops")
    return f"http://{host}:{port}/"


def main(folder: Path) -> None:
    """Save the pictures."""
    with (
        tempfile.TemporaryDirectory(prefix="pk-") as root,
        Cluster(Path(root)) as cluster,
        Browser() as browser,
    ):
        daemons = open_office(cluster)
        browser.open(url(daemons[0]))
        browser.until("document.querySelector('#curve .level') !== null", "the curve is drawn")
        for name, (width, height, scale) in SCREENS.items():
            for is_dark in (False, True):
                browser.look_like(width, height, dark=is_dark, scale=scale)
                time.sleep(2.5)  # The page refreshes every two seconds.
                file = folder / f"{name}-{'dark' if is_dark else 'light'}.png"
                browser.picture(file, whole=name == "phone")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
