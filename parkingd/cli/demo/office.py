"""The office of the demo: a link for the visitor, and a driver who waits at a gate of his own.

The other gates see hundreds of cars a minute, so a denial there would be gone before anybody looks.
"""

from __future__ import annotations

import html
import shutil
from typing import Final

from parkingd.cli.demo.car_park_day import GATES
from parkingd.cli.demo.lane_computers import NAMES, LaneComputers
from parkingd.cli.demo.local_cluster import LocalCluster
from parkingd.cli.top.ink import Line, line
from parkingd.system.clock import wall_ms

SIDE_GATE: Final = GATES + 1
DRIVER: Final = "LM 4821"
ENTERED_AGO_MS: Final = 20 * 3_600_000
"""His exit since then was missed, so he is denied as being inside."""

TITLE: Final = "Office: "


class DemoOffice:
    """Creates the visitor's account and the driver. Raises Unexpected."""

    def __init__(self, cluster: LocalCluster, nodes: LaneComputers) -> None:
        self._cluster = cluster
        self._nodes = nodes
        car = {"plate": DRIVER, "gate": SIDE_GATE}
        nodes.call(NAMES[0], "set_policy", {"policy": "soft"})
        nodes.call(NAMES[0], "set_title", {"title": "Demo car park"})
        nodes.call(NAMES[0], "name_gate", {"gate": SIDE_GATE, "name": "Side entrance"})
        nodes.call(NAMES[0], "track", car | {"time_ms": wall_ms() - ENTERED_AGO_MS})
        nodes.root()
        nodes.call(NAMES[0], "enter", car)
        account = {"name": "visitor", "role": "operator"}
        self.link: str = nodes.call(NAMES[0], "user_add", account)["link"]
        self._shortcut = cluster.folder / "office.html"
        refresh = f'<meta http-equiv="refresh" content="0; url={html.escape(self.link)}">'
        self._shortcut.write_text(refresh, encoding="ascii")

    @property
    def task(self) -> str:
        """What the visitor can try. The link leads to the first node."""
        process = self._cluster.processes.get(NAMES[0])
        kill = f" Then stop {NAMES[0]}: kill -9 {process.pid}" if process else ""
        return f"{DRIVER} was denied at gate {SIDE_GATE}: let him in.{kill}"

    def is_visited(self) -> bool:
        """Whether the visitor has used the link."""
        (visitor, *_) = self._nodes.call(self._nodes.running[0], "users", {})["items"] or [{}]
        return bool(visitor.get("has_password"))

    def picture(self) -> list[Line]:
        """The link, or in a narrow terminal a file that leads to it, and the task."""
        fits = len(TITLE + self.link) <= shutil.get_terminal_size().columns
        link = self.link if fits else self._shortcut.as_uri()
        return [line((TITLE, "title"), link), line((self.task, "dim"))]
