"""Two scripted nodes that live through days. Cars come in at the first, and leave at the second."""

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import ApplyDevices, ReadLot, RecordExit
from parkingd.carpark.api.outcomes import DeviceChangeList, Exit, Lot
from parkingd.devices.file import read_file
from parkingd.formats.documents.documents import to_document
from parkingd.protocol.api.outcome import Failure

ENTRANCE = '[gates.1]\ndirection = "in"\nplates = { format = "hikvision" }\n'
BOTH_WAYS = ENTRANCE + '[gates.2]\ndirection = "out"\nplates = { format = "hikvision" }\n'
LOOP_OUT = ENTRANCE + '[gates.2]\ndirection = "out"\nplates = { format = "loop" }\n'

UNREAD = "NO_PLATE"
PLATES = ("KAPI314", "OLXY77", "ULAB99", "HHVW20", "MZT4711", "BNE808")


def unlike_plates(count):
    """Plates of which no two are similar."""
    return [f"W{number:03}X{number:03}Y{number:03}" for number in range(count)]


class CountedLot:
    def __init__(self, stage, **settings):
        self.stage = stage
        self.a, self.b = stage.found("a", "b", **settings)

    def do(self, verb, **arguments):
        handle = self.a.submit(parse_command(verb, arguments))
        while (outcome := self.a.answer(handle)) is None:
            self.stage.pass_ms(100)
        assert not isinstance(outcome, Failure), outcome
        return outcome

    def apply(self, file, **options):
        """The warnings of `devices apply`, as one text."""
        command = ApplyDevices(read_file(file, None), remove=True, **options)
        return " ".join(self.a.ask(command, DeviceChangeList).warnings)

    def enter(self, plate, gate=1):
        return self.do("enter", plate=plate, gate=gate)

    def come(self, *plates):
        for plate in plates:
            self.a.track(plate)
            self._leap(20_000)

    def leave(self, *plates, view=None):
        dots = []
        for plate in plates:
            dots.append(self.b.ask(RecordExit(plate, 2, None, view=view), Exit).dot)
            self._leap(20_000)
        return dots

    def learn_short_stays(self):
        """A day of short visits, after which a stay of over a day is unusual."""
        self.stay_for(unlike_plates(40), hours=1)
        self.after(days=1)

    def stay_for(self, plates, *, hours):
        for plate in plates:
            self.a.track(plate)
        self.after(hours=hours)
        for plate in plates:
            self.b.exit(plate, gate=2)

    def parts(self):
        """The recorded stays, those that are probably gone, and the cars without a plate."""
        parts = self.do("lot").parts
        return parts.recorded, parts.probably_gone, parts.without_plate

    def after(self, *, days=0, hours=0):
        """The number of cars after this time, on which all nodes must agree."""
        self._leap(int((24 * days + hours) * 3_600_000))
        (cars,) = {box.ask(ReadLot(), Lot).inside for box in self.stage.boxes.values()}
        return cars

    def live(self, *, days):
        """Let days pass in leaps that the nodes trust for the expiry of data."""
        for _ in range(days // 2):
            self.after(days=2)

    def gone(self):
        items = to_document(self.do("vehicles"))[1]["items"]
        return sorted(it["plate"] for it in items if it.get("probably_gone"))

    def warnings(self):
        """The remedy of each warning, by code."""
        status = self.do("status")
        return dict(zip(status.warning_codes, status.warning_remedies, strict=True))

    def _leap(self, ms):
        self.stage.mono_ms += ms
        self.stage.pass_ms(1_500)
