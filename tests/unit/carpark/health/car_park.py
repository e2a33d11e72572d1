"""The car park of the installation guide, on scripted nodes.

It models what surrounds two nodes: cables, firewalls, keepalived and a broker; two entrances and
two exits, each with a relay and a camera with heartbeats; two recipients of mail, and two outside
monitors. Each part works unless ``faults`` names it. The model never reads a warning, so a car
meets only what is really broken.

The fault of a relay or a camera strikes only the lane ``gate``. Any other strikes all such parts,
unless it names one: ``disk of lane-1``, ``mail server of owner``.
"""

from collections import Counter
from dataclasses import replace
from typing import ClassVar

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import Leave, SetRule, Track
from parkingd.carpark.api.notify_commands import AddRecipient
from parkingd.core.lot.devices import Recipient
from parkingd.core.lot.recipients import HEARTBEAT
from parkingd.protocol.api import facts
from parkingd.protocol.api.device_refusals import CAMERA, BarrierFault, Cause
from parkingd.protocol.api.effects import Notify, Pulse
from parkingd.protocol.api.facts import Content
from parkingd.protocol.wire.reports import ApiPort
from tests.support.checkpoint import Checkpoint
from tests.support.scripted import Box, Stage
from tests.support.watching import status
from tests.unit.carpark.device_status.settings import apply

SHARED = "10.0.0.100"
CAMERA_HOSTS = {f"gate-{gate}": f"10.0.0.3{gate}" for gate in (1, 2, 3, 4)}
A, B = "lane-1", "lane-2"
"""The first one holds the shared address."""
WAYS = ("in", "out", "in", "out")
"""The directions of the gates, beginning with gate 1."""
PEOPLE = ("attendant", "owner")
MONITORS = ("monitor-1", "monitor-2")

GATE = """
[gates.{gate}]
direction = "{way}"
plates = {{ format = "hikvision"{topic} }}
barrier = {{ kind = "shelly", host = "10.0.0.2{gate}", input = "open-only" }}
"""


class CarPark:
    _checkpoints: ClassVar[dict[object, Checkpoint]] = {}

    def __init__(
        self, route: str = "shared", ways: tuple[str, ...] = WAYS, *, gate: int = 1
    ) -> None:
        """``route``: cameras post to the ``shared`` address, the ``broker``, or ``both`` nodes."""
        if type(self) is CarPark and Stage.uses_checkpoints:
            if (route, ways) not in self._checkpoints:
                self._set_up(route, ways)
                self._checkpoints[route, ways] = Checkpoint(self)
            self._checkpoints[route, ways].restore(self)
        else:
            self._set_up(route, ways)
        self.gate = gate

    def _set_up(self, route: str, ways: tuple[str, ...]) -> None:
        self.stage, self.route = Stage(), route
        self.ways, self.gate = dict(enumerate(ways, 1)), 0
        self.boxes = dict(zip((A, B), self.stage.found(A, B, gates=len(ways)), strict=True))
        self.faults: set[str] = set()
        self.holders: set[str] = set()
        self.has_heartbeats = True
        self.is_one_machine = False
        self.inboxes: dict[str, list[Notify]] = {name: [] for name in PEOPLE}
        self.readers = PEOPLE
        """The people whose mail the test reads. They must all get the same."""
        self._attempts: Counter[str] = Counter()
        self._opened: set[int] = set()
        self._second = 0
        self.cameras = tuple(f"gate-{gate}" for gate in self.ways)
        for box in self.boxes.values():
            box.on_order = self._execute
            box.observe(facts.DevicesConfigured(CAMERA, self.cameras))
        first, topic = self.boxes[A], ', topic = "plates"' if route == "broker" else ""
        self.file = "".join(GATE.format(gate=n, way=it, topic=topic) for n, it in self.ways.items())
        apply(first, self.file + ('[mqtt]\nbroker = "10.0.0.5"' if topic else ""))
        if route == "shared":
            first.submit(SetRule("address", SHARED, None))
        for name in (*PEOPLE, *MONITORS):
            kind = "E-Mail" if name in PEOPLE else HEARTBEAT
            to = Recipient(
                name=name, secret=f"passwords.{name}", kind=kind, warnings=name in PEOPLE
            )
            first.submit(AddRecipient(to, "SEALED"))
        self.wait(50)

    @property
    def running(self) -> list[Box]:
        return [it for it in self.boxes.values() if it.runs]

    @property
    def connected(self) -> list[Box]:
        return [it for it in self.running if not self._lacks("cable", it)]

    @property
    def mails(self) -> list[Notify]:
        inboxes = [self.inboxes[it] for it in self.readers]
        titles = {tuple(mail.title for mail in it) for it in inboxes}
        assert len(titles) == 1, titles
        return inboxes[-1]

    @property
    def mail_attempts(self) -> int:
        (count,) = {self._attempts[it] for it in self.readers}
        return count

    @property
    def pings(self) -> int:
        """The heartbeats that each monitor has got."""
        (count,) = {self._attempts[it] for it in MONITORS}
        return count

    @property
    def text(self) -> str:
        """The bodies of all mails."""
        return "\n".join(line for mail in self.mails for lines in mail.paragraphs for line in lines)

    @property
    def titles(self) -> list[str]:
        return [it.title for it in self.mails]

    @property
    def codes(self) -> set[str]:
        """The warnings that the connected nodes show."""
        return {code for box in self.connected for code in status(box).warning_codes}

    def do(self, verb: str, **args):
        box = self.connected[0]
        return box.answer(box.submit(parse_command(verb, args)))

    def fail(self, *faults: str) -> None:
        self._set_faults(self.faults | set(faults))

    def repair(self) -> None:
        self._set_faults(set())

    def _set_faults(self, faults: set[str]) -> None:
        self.faults = faults
        self.stage.heal()
        for box in self.boxes.values():
            if self._lacks("cable", box) or self._lacks("peer ports", box):
                self.stage.partition(box.name)
            if self._lacks("disk", box):
                box.disk.fail("no space left on device")
            else:
                box.disk.recover()
            if self._lacks("power", box):
                box.stop()
            elif not box.runs:
                self.start(box)
            box.persist()

    def start(self, box: Box) -> None:
        box.start(knows=self.boxes.keys() - {box.name})
        box.observe(facts.DevicesConfigured(CAMERA, self.cameras))

    def restart(self, *boxes: Box) -> None:
        """Stop these nodes cleanly, and start them. The holder is the first to return."""
        for box in boxes:
            box.submit(Leave())
        while any(it.runs for it in boxes):
            self.stage.pass_ms(100)
        for box in boxes:
            box.persist()
            self.start(box)

    def cut_power(self, *boxes: Box) -> None:
        """Cut the power of these machines for a moment. The holder is the first to return."""
        for box in boxes:
            box.stop()
        for box in boxes:
            box.settings = replace(box.settings, boot=f"{box.name} {box.process}")
            self.start(box)

    def leap(self, seconds: int) -> None:
        """Skip all but the last two minutes of this time."""
        self.stage.mono_ms += (seconds - 120) * 1_000
        self.wait(120)

    def car(self, plate: str = "", gate: int = 0) -> bool:
        """Send a car, by default to the lane ``gate``. Returns whether the arm has opened."""
        return not self.stopped_lanes(gate or self.gate, plate=plate)

    def stopped_lanes(self, *gates: int, plate: str = "") -> set[int]:
        """Send a car to each of these gates, and return those whose arm stays down."""
        self._opened.clear()
        for gate in gates:
            verb = "enter" if self.ways[gate] == "in" else "exit"
            car = {"plate": plate or self._next_plate(gate), "gate": gate}
            for box in self._post(f"gate-{gate}", Content.CAR):
                box.submit(parse_command(verb, car))
        self.wait(6)
        return set(gates) - self._opened

    def _next_plate(self, gate: int) -> str:
        """A car that leaves is recorded as inside, because unmatched exits are a warning."""
        plate = f"CAR{(self._second + 999 * gate) ** 3 % 10**9}"
        for box in self.running if self.ways[gate] == "out" else ():
            box.submit(Track(plate, 1, plate.encode().ljust(16)))
        return plate

    def wait(self, seconds: int) -> None:
        for _ in range(seconds):
            second = self._second = self._second + 1
            if second % 2 == 0:
                self._elect_holders()
                for box in self.running:
                    self._check_machine(box)
            if second % 5 == 0:
                for box in self.running:
                    targets = box.node.machines.probe_targets().items()
                    box.observe(facts.PortsProbed({n: self._answers(box, it) for n, it in targets}))
            if second % 10 == 0 and self.has_heartbeats:
                for camera in self.cameras:
                    self._post(camera, Content.HEARTBEAT)
            self.stage.pass_ms(1_000)
        for box in self.boxes.values():
            box.sent.clear()

    def _lacks(self, part: str, box: Box) -> bool:
        return part in self.faults or f"{part} of {box.name}" in self.faults

    def _reaches(self, box: Box, device: str) -> bool:
        return box in self.connected and not self._lacks(device, box)

    def _elect_holders(self) -> None:
        able = [it for it in self.connected if not self._lacks("keepalived", it)]
        names = [it.name for it in able if it.node.can_record and self.route == "shared"]
        names.sort(key=lambda name: name not in self.holders)
        self.holders = set(names if "VRRP" in self.faults else names[:1])

    def _check_machine(self, box: Box) -> None:
        has_address = self.route == "shared"
        if has_address and not self._lacks("keepalived", box):
            box.observe(facts.KeepalivedAsked(SHARED, "" if box.node.can_record else "no disk"))
        holds, has_link = box.name in self.holders, has_address and box in self.connected
        machine = self.boxes[A] if self.is_one_machine else box
        hosts, api = (machine.address.host,), ApiPort(9745, has_tls=False)
        box.observe(facts.MachineChecked(hosts, box.node.is_ready(), holds, has_link, api))
        if box.node.state.metadata.devices.mqtt:
            fault = None if self._reaches(box, "broker") else BarrierFault.UNREACHABLE
            if "broker rights" in self.faults:
                fault = BarrierFault.REJECTED
            box.observe(facts.EndpointChecked("mqtt", fault))

    def _at(self, host: str) -> Box | None:
        """The node that answers on the port for cameras. Of two holders, the later one wins."""
        if host == SHARED and self.holders:
            host = self.boxes[max(self.holders)].address.host
        there = (it for it in self.connected if it.address.host == host)
        return next((it for it in there if not self._lacks("camera port", it)), None)

    def _answers(self, prober: Box, port: ApiPort) -> bool:
        return self._reaches(prober, "probes") and self._at(port.host) is not None

    def _post(self, camera: str, content: Content) -> list[Box]:
        """Returns the nodes that accept the message."""
        faults = self.faults if camera == f"gate-{self.gate}" else ()
        if "camera" in faults:
            return []
        hosts = [it.address.host for it in self.boxes.values()]
        if "camera URL" in faults:
            hosts = hosts[:1]
        elif self.route == "shared":
            hosts = [SHARED]
        targets = {box: host for host in hosts if (box := self._at(host))}
        if self.route == "broker":
            targets = {box: "" for box in self.running if self._reaches(box, "broker")}
        is_refused = "camera token" in faults
        result = {"cause": Cause.WRONG_TOKEN} if is_refused else {"content": content}
        for box, host in targets.items():
            contact = facts.DeviceContact(CAMERA, camera, CAMERA_HOSTS[camera], **result)
            box.observe(contact._replace(target=host, is_direct=bool(host)))
        return [] if is_refused else list(targets)

    def _execute(self, box: Box, order) -> None:
        box.observe(
            self._send(box, order) if isinstance(order, Notify) else self._switch(box, order)
        )

    def _switch(self, box: Box, order) -> facts.BarrierAnswered:
        fault, is_struck = None, order.gate == self.gate
        if box not in self.connected or (is_struck and self._lacks("relay", box)):
            fault = BarrierFault.UNREACHABLE
        elif is_struck and "relay password" in self.faults:
            fault = BarrierFault.UNAUTHORIZED
        elif is_struck and isinstance(order, Pulse) and "relay rights" in self.faults:
            fault = BarrierFault.REJECTED
        elif isinstance(order, Pulse):
            self._opened.add(order.gate)
        else:
            is_on = is_struck and "relay timer" in self.faults
            return facts.BarrierAnswered(order.number, is_on=is_on)
        return facts.BarrierAnswered(order.number, fault)

    def _send(self, box: Box, order: Notify) -> facts.Notified:
        if not self._reaches(box, "internet"):
            return facts.Notified(order.number, "no route")
        name = order.secret.removeprefix("passwords.")
        self._attempts[name] += 1
        if name in MONITORS:
            return facts.Notified(order.number)
        faults = {it.removesuffix(f" of {name}") for it in self.faults}
        if "mail server" in faults:
            return facts.Notified(order.number, "connection refused")
        if "mail password" in faults:
            return facts.Notified(order.number, "535", is_permanent=True)
        self.inboxes[name].append(order)
        if "one mailbox" in faults:
            return facts.Notified(order.number, "550", is_permanent=True, is_partial=True)
        return facts.Notified(order.number)
