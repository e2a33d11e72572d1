"""A sample of every message, event and record of the wire protocol."""

from parkingd.core.events import kinds as ev
from parkingd.core.events.records import RequestEffect, Stay, StayExtra, Tombstone
from parkingd.core.events.terms import Terms
from parkingd.core.lot.devices import CameraPlace
from parkingd.core.lot.gates import FencingToken
from parkingd.core.time.hybrid import from_ms
from parkingd.protocol.values import past as past
from parkingd.protocol.values.lines import Occurrence
from parkingd.protocol.values.sent_drivers import SentDrivers
from parkingd.protocol.wire import codec, reports
from parkingd.protocol.wire import messages as msg
from parkingd.protocol.wire import previous_release as old
from parkingd.protocol.wire.message_arrays import KIND_OF

MESSAGE_CLASSES = [it for it in KIND_OF if it is not old.DeviceReport]
"""That form cuts long texts, and has tests of its own."""

REPLICA = 0x1122334455667788
OTHER = 0x99AABBCCDDEEFF00
LOT = bytes(range(16))
CAUSE = bytes(range(16, 32))
CHECKSUM = bytes(range(32, 48))
WALL_MS = 1_790_000_000_000
TIME = from_ms(WALL_MS) | 5
CONTEXT = ((REPLICA, 300, ((303, 303), (310, 320))), (OTHER, 0, ()))
RUNS = (msg.Run(REPLICA, 7, (b"one", b"two")), msg.Run(OTHER, 1, (b"three",)))
DENIAL = Occurrence(0, WALL_MS, "denied", "AB1", 2, "gary", REPLICA, -9, "full", CAUSE, (("a", 1),))
COUNTS = past.QuarterCounts(3, -1, 1, ((2, 1, 2, 1, 2, 600),), True, (WALL_MS, -2, 0))
CAMERA = reports.CameraState("north", True, WALL_MS, "::1")
STATES: tuple[reports.State, ...] = (
    reports.EmptySlot(),
    CAMERA._replace(
        clock_offset_ms=-3,
        ignored=(reports.Ignored("parked", 2, WALL_MS),),
        quality=reports.Quality(9, 1, 8, 2, "unmatched"),
        place=CameraPlace(2, True),
    ),
    reports.EndpointState(
        "gates.1.barrier",
        True,
        False,
        20,
        10,
        "needs_tls",
        "why",
        True,
        reports.Certificate(443, "ab"),
    ),
    reports.OfficeAddress("https://a/"),
    reports.MachineReport(
        *("shared", True, ("h1", "h2"), "unable", "why", "other", False),
        *(reports.ApiPort(9745, True), (("b", True), ("c", False)), True),
    ),
    reports.WarningReport("key", "Down", "Look", "lane_down", "up", ("AAAA", "BBBB")),
    reports.Arrival("AB1", True, "North", 10, 20, "A81"),
    reports.WaitingDriver(2, "AB1", "AB?", "misread", True, 30, 10, False, 40),
    reports.DeliveryReport(
        "hash", 1, 2, 3, "error", True, 4, False, True, False, True, SentDrivers(((2, 5),))
    ),
)
"""The content of a report of each kind."""
MESSAGES: tuple[msg.Message, ...] = (
    msg.Hello(
        True,
        LOT,
        7744,
        7745,
        WALL_MS,
        CONTEXT,
        False,
        "0.1.0",
        True,
        (msg.Address("fd00::2", 7746),),
    ),
    msg.Refused(msg.REFUSED_NAME_TAKEN, "held since yesterday"),
    msg.Heartbeat(
        4_000, 300, WALL_MS, 2, False, (msg.Suspicion("hoek", WALL_MS, 1, True),), ((1, 4), (3, 9))
    ),
    msg.Handover(16, LOT, b"records", (b"small",), WALL_MS, TIME),
    msg.HandoverAck(16),
    msg.DeviceReport("gary", REPLICA, 3, 8, 5, CAMERA, 40, 9),
    msg.DeviceAck("gary", 8, 3, 5),
    msg.Opening(2, CAUSE, WALL_MS, 40, True, True, True),
    msg.Opened(2, (CAUSE,), WALL_MS, 7, True),
    msg.BarrierQuery(2),
    msg.Undecided(2, bytes(range(16)), 1_790_000_000_000, 5_500, "KAPI314", True),
    msg.ApproachSeen(
        msg.Approach(
            *(2, "AB13", True, CAUSE, -5, 6, 7, LOT, None, False, "AB12", "full", True, 9, 2, 3, 4)
        ),
        *(8, WALL_MS, "north", False, True),
    ),
    msg.PastAsk(17, 99, 4),
    msg.PastChanges(17, 99, 6, ((1_988_888, 2**62),), True),
    msg.PastWant(18, (past.WantedQuarter(1_988_888, ((REPLICA, True, 5),), (WALL_MS, -7)),)),
    msg.PastPage(18, (past.Part(1_988_888, COUNTS, (DENIAL,), (WALL_MS, 3)),), CONTEXT),
    msg.PastPush(19, (DENIAL,)),
    msg.PastAck(19),
    msg.PastTotalsAsk(20, past.ReadTotals(96, WALL_MS, (1_988_888, "acme"))),
    msg.PastTotals(
        20, past.TotalsPage(((1_988_889, "acme", 3, 2, 1, -1, 2, -900),), WALL_MS, 2**62), CONTEXT
    ),
    msg.Goodbye(300),
    msg.Delta(RUNS),
    msg.Pull(12, LOT, CONTEXT, None, CHECKSUM),
    msg.PullReply(12, LOT, RUNS, True, False, CONTEXT, CONTEXT[:1], None),
    msg.Want(((REPLICA, 301, 302), (OTHER, 1, 9))),
    msg.SnapshotRequest(13, LOT, 1),
    msg.SnapshotHeader(13, LOT, CONTEXT, ((OTHER, 4),), TIME, (b"small",), 1_000),
    msg.SnapshotChunk(13, 2, b"records"),
    msg.SnapshotAck(13, 2),
    msg.SnapshotTrailer(13, 3, 1_000, CHECKSUM),
    msg.SnapshotAbort(13, "gone"),
    msg.RootQuery(14),
    msg.Unreachable("10.0.0.2", (7744, 7745), True),
    msg.RootAnswer(14, CHECKSUM, CONTEXT),
    msg.EnterAsk(15, b"a command", 4, "hoek", 4_900, WALL_MS, ("larry", "gary")),
    msg.EnterAnswer(15, b"an outcome", "hoek"),
    msg.DelegatedRequest(16, b"a command", 4_900, WALL_MS),
    msg.DelegatedAnswer(16, b"an outcome"),
    old.OldEnterAsk(15, "mü-kr 1", 3, CAUSE, 4, "hoek", 4_900, FencingToken(6, OTHER, "gary")),
    old.OldEnterAnswer(15, "denied", "full", 4, "hoek", WALL_MS, -1, "", "", ("repeated",)),
    old.OldDelegatedRequest(
        16, "exit", "mü-kr 1", 3, CAUSE, 4_900, WALL_MS, 20, WALL_MS, FencingToken(6, OTHER, "gary")
    ),
    old.OldDelegatedAnswer(
        16,
        "enter",
        "MÜKR1",
        3,
        ("repeated",),
        (OTHER, 5),
        WALL_MS,
        "ok",
        "admitted",
        "",
        6,
        "gary",
        -1,
        FencingToken(6, OTHER, "gary"),
        "season",
    ),
)
BODIES: tuple[ev.Body, ...] = (
    ev.Join("gary", False),
    ev.Found(LOT, 100, 4, "local"),
    ev.Enter("MÜKR1", 3, CAUSE, ((REPLICA, 4), (OTHER, 5)), "mü-kr 1", WALL_MS, ev.FLAG_IMPORTED),
    ev.Exit("MÜKR1", 2, CAUSE, ((REPLICA, 4),), (CAUSE,), ev.MATCHED_EXACT, WALL_MS, "mü-kr 1"),
    ev.Removal("AB12", CAUSE, ((OTHER, 5),)),
    ev.Correction("AB12", ((OTHER, 5),), "AB13", 1, CAUSE, None, WALL_MS),
    ev.Claim(2, 9, "gary", WALL_MS, 1, "hoek"),
    ev.Setting("spaces", 120, CAUSE),
    ev.Freeze(OTHER),
    ev.Seal(OTHER, 300, ((303, 303), (310, 320))),
    ev.Listing("MÜKR1", ev.ACCESS_DENIED, ((OTHER, 5),), WALL_MS, "staff", "left in May"),
)
LATER: dict[str, msg.Message] = {
    "message/PastChanges/totals": msg.PastChanges(17, 99, 6, (), True, serves_totals=True),
    "message/Opening/tags": msg.Opening(2, CAUSE, WALL_MS, 40, True, tags=(CAUSE,)),
    "message/Opened/again": msg.Opened(2, (CAUSE,), WALL_MS, 7, True, is_again=True),
    "message/Heartbeat/contested": msg.Heartbeat(
        4_001, 300, WALL_MS, 2, False, (), ((1, 4),), contested=((2, "hoek"), (3, "larry"))
    ),
    "message/Heartbeat/clock": msg.Heartbeat(
        4_001, 300, WALL_MS, 2, False, (), ((1, 4),), contested=((3, "larry"),), is_clock_wrong=True
    ),
    "message/Heartbeat/every": msg.Heartbeat(
        4_001, 300, WALL_MS, 2, False, (), ((1, 4),), (), False, 10, ("hoek", "larry"), 7
    ),
    "message/OldEnterAsk/earlier": old.OldEnterAsk(
        15, "AB13", 3, CAUSE, 4, "hoek", 4_900, earlier=msg.Earlier("AB12", "full")
    ),
    "message/OldEnterAsk/partial": old.OldEnterAsk(
        15, "NOPLATE", 3, CAUSE, 4, "hoek", 4_900, partial="AB1?"
    ),
    "message/OldDelegatedRequest/partial": old.OldDelegatedRequest(
        16, "enter", "NOPLATE", 3, CAUSE, 4_900, WALL_MS, partial="AB1?"
    ),
    **{
        f"message/DeviceReport/{type(it).__name__}": msg.DeviceReport("gary", REPLICA, 3, 8, 5, it)
        for it in STATES
    },
    "message/SnapshotAbort/incomplete": msg.SnapshotAbort(13, "gone", is_incomplete=True),
    "message/ApproachSeen/announced": msg.ApproachSeen(
        msg.Approach(2, "AB13", True, CAUSE, 5, 5, 5), 8, WALL_MS, announced="north"
    ),
    "message/Handover/age": msg.Handover(16, LOT, b"records", (), WALL_MS, TIME, 40),
    "message/Refused/held": msg.Refused("fenced", f"{REPLICA:016x}", CONTEXT),
    "message/OldEnterAsk/wall": old.OldEnterAsk(
        15, "mü-kr 1", 3, CAUSE, 4, "hoek", 4_900, FencingToken(6, OTHER, "gary"), WALL_MS
    ),
    "message/OldEnterAnswer/group": old.OldEnterAnswer(
        15, "admitted", "ok", 4, "hoek", WALL_MS, 7, "", "", (), "season"
    ),
    "message/Hello/level": msg.Hello(
        False, LOT, 7744, 7745, WALL_MS, CONTEXT, False, "0.2.0", True, (), level=2
    ),
    "message/Hello/away": msg.Hello(
        False,
        LOT,
        7744,
        7745,
        WALL_MS,
        CONTEXT,
        False,
        "0.2.0",
        True,
        (),
        level=2,
        away=(msg.Whereabouts("larry", OTHER, WALL_MS, "fd00::3", 7746),),
    ),
    "message/SnapshotHeader/metadata_chunks": msg.SnapshotHeader(13, LOT, (), (), TIME, (), 9, 2),
    "message/Hello/host": msg.Hello(
        False, LOT, 17744, 17745, WALL_MS, (), False, "0.3.0", True, (), 3, host="10.0.0.2"
    ),
    "message/Hello/told": msg.Hello(
        False,
        LOT,
        7744,
        7745,
        WALL_MS,
        CONTEXT,
        False,
        "0.2.0",
        True,
        (),
        level=2,
        last_announced=(OTHER, 12),
    ),
    "message/Heartbeat/disk": msg.Heartbeat(4_001, 300, WALL_MS, is_disk_failing=True),
    "message/Heartbeat/sightings": msg.Heartbeat(
        4_001, 300, WALL_MS, sightings=(msg.Sighting("hoek", WALL_MS, 3_990, 120),)
    ),
    "message/Heartbeat/commit": msg.Heartbeat(4_001, 300, WALL_MS, is_commit_overdue=True),
    "message/Heartbeat/correction": msg.Heartbeat(
        4_001, 300, WALL_MS, is_clock_wrong=True, correction_s=-3_600
    ),
    "message/Heartbeat/unreached": msg.Heartbeat(4_001, 300, WALL_MS, unreached=("hoek",)),
    "message/OldEnterAsk/via": old.OldEnterAsk(
        15, "AB12", 3, CAUSE, 4, "hoek", 4_900, None, WALL_MS, ("larry", "gary")
    ),
    "message/OldEnterAsk/passage": old.OldEnterAsk(
        15, "AB12", 3, CAUSE, 4, "hoek", 4_900, passage=msg.Passage(CHECKSUM, 7)
    ),
    "message/OldEnterAsk/age": old.OldEnterAsk(15, "AB12", 3, CAUSE, 4, "hoek", 4_900, age_ms=250),
    "message/OldEnterAnswer/plate": old.OldEnterAnswer(
        15, "admitted", "ok", 4, "hoek", WALL_MS, 7, plate="AB12"
    ),
    "message/OldDelegatedRequest/passage": old.OldDelegatedRequest(
        16, "back_out", "AB12", 3, CAUSE, 4_900, WALL_MS, passage=msg.Passage(CHECKSUM)
    ),
    "message/OldEnterAsk/by": old.OldEnterAsk(15, "AB12", 3, CAUSE, 4, "hoek", 4_900, by="north"),
    "message/OldDelegatedRequest/by": old.OldDelegatedRequest(
        16, "track", "AB12", 3, CAUSE, 4_900, WALL_MS, by="north"
    ),
    "message/OldDelegatedRequest/reason": old.OldDelegatedRequest(
        16, "let_in", "AB12", 3, CAUSE, 4_900, WALL_MS, by="anna", reason="ticket seen"
    ),
    "message/OldDelegatedRequest/read_age": old.OldDelegatedRequest(
        16, "enter", "AB12", 3, CAUSE, 4_900, WALL_MS, read_age_ms=100
    ),
    "message/Hello/unconfirmed": msg.Hello(
        False, LOT, 7744, 7745, WALL_MS, (), False, "0.3.0", True, (), 3, unconfirmed=LOT
    ),
    "message/Hello/equipped_lot": msg.Hello(
        False, LOT, 7744, 7745, WALL_MS, (), False, "0.9.0", True, (), 9, equipped_lot=LOT
    ),
    "message/Hello/is_observer": msg.Hello(
        False, LOT, 7744, 7745, WALL_MS, (), False, "0.9.0", True, (), 9, is_observer=True
    ),
    "message/Pull/shares": msg.Pull(9, LOT, CONTEXT, None, None, msg.Shares(True, (("hoek", 33),))),
    "message/PullReply/shares": msg.PullReply(
        9, LOT, (), False, False, CONTEXT, None, None, msg.Shares(False)
    ),
    "message/PullReply/list": msg.PullReply(
        9, LOT, (), False, False, CONTEXT, None, CHECKSUM, None, 2**63
    ),
    "message/RootAnswer/list": msg.RootAnswer(14, CHECKSUM, CONTEXT, 0),
    "message/Unreachable/others": msg.Unreachable("10.0.0.2", (7744,), False, ("larry",)),
    "message/Unreachable/durable": msg.Unreachable(
        "10.0.0.2", (7744,), False, ("larry",), OTHER, CONTEXT
    ),
    "message/Refused/heard": msg.Refused(msg.REFUSED_NAME_TAKEN, "10.0.0.1:7744", CONTEXT, True),
    "message/Refused/newcomer": msg.Refused(msg.REFUSED_NAME_TAKEN, "gary", CONTEXT, True, True),
    "message/Hello/process": MESSAGES[0]._replace(
        level=3, process=77, uptime_ms=5_000, is_welcomed=True, is_id_shared=True
    ),
}
"""Messages with a field that was added later, which those of `MESSAGES` lack."""
TERMS = Terms(WALL_MS, "mon-fri", "07:00-19:00", "Europe/Berlin CET-1CEST,M3.5.0,M10.5.0/3", "P17")
LATER_BODIES: dict[str, ev.Body] = {
    "event/Listing/terms": ev.Listing("AB12", ev.ACCESS_ALLOWED, (), None, "season", "", TERMS),
    "event/Listing/holder": ev.Listing("AB12", ev.ACCESS_ALLOWED, terms=Terms(holder="Flat 12")),
    "event/Join/level": ev.Join("gary", False, 3),
    "event/Join/founder": ev.Join("gary", False, 3, 7),
    "event/Setting/reason": ev.Setting("almostfull", 85, CAUSE, "fair week", 90),
    "event/Removal/causes": ev.Removal("AB12", CAUSE, ((OTHER, 5),), (CAUSE,)),
    "event/Removal/reason": ev.Removal("AB12", CAUSE, ((OTHER, 5),), (CAUSE,), "towed"),
    "event/Removal/withdrawn": ev.Removal("AB12", CAUSE, (), (CHECKSUM,), "", 2, 3, WALL_MS),
    "event/Correction/made": ev.Correction(
        "AB12", ((OTHER, 5),), "AB13", 1, CAUSE, None, WALL_MS, made=WALL_MS + 60_000
    ),
    "event/Exit/flags": ev.Exit(
        "AB12", 2, None, ((REPLICA, 4),), (), ev.MATCHED_EXACT, WALL_MS, None, ev.FLAG_REDATED
    ),
    "event/Exit/by": ev.Exit("AB12", 2, None, by="north"),
    "event/Exit/group": ev.Exit("AB12", 2, None, group="season"),
    "event/Exit/holder": ev.Exit("AB12", 2, None, holder="Ann"),
    "event/Removal/by": ev.Removal("AB12", CAUSE, by="anna"),
    "event/Listing/by": ev.Listing("AB12", ev.ACCESS_ALLOWED, by="anna"),
    "event/Listing/request": ev.Listing("AB12", ev.ACCESS_ALLOWED, request=CAUSE),
    "event/Setting/secret": ev.Setting("pABCDEFGHIJKLM", 1, None, by="anna", secret="a hash"),
}
"""Events with fields that were added later, which those of `BODIES` lack."""
STAY = Stay(4, REPLICA, TIME, "MÜKR1", 3, CAUSE, StayExtra("mü-kr 1", WALL_MS, ev.FLAG_ADMITTED))
PLAIN_STAY = Stay(5, OTHER, TIME + 9, "AB12", 1, None)
TOMBSTONE = Tombstone(6, REPLICA, TIME + 5, "MÜKR1", 2, CAUSE, (CAUSE,), ev.MATCHED_EXACT, WALL_MS)
EFFECT = RequestEffect(TIME, 1, "MÜKR1", REPLICA, 4, 3, ev.MATCHED_NONE, None)


def frame_of(message: msg.Message) -> bytes:
    return codec.encode(
        message, cluster="default", name="gary", replica=REPLICA, incarnation=WALL_MS
    )
