"""A stand-in for Frigate, which publishes a car's messages when Frigate would.

The rules are those of its source with the default settings. The cars' paths, the noise of their
boxes and the failed readings are invented.

- A car is motionless while its box overlaps the mean of the last ten. So a slow car is motionless,
  and becomes ``stationary`` after 10 s. From then on, it takes more speed to count as moving.
- An event follows a change of the zones, of ``stationary`` or of ``position_changes``, and each new
  point of the path. A better thumbnail causes one after 5 s. There is at least one a minute.
- The plate is read only after an event, and appears in the next one.

The comparison of pixels, which keeps a car stationary for longer, is reduced to one frame's delay.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import product
from random import Random
from statistics import fmean, median
from typing import Any, NamedTuple

WIDTH, HEIGHT, FPS = 1280, 720, 5
STATIONARY_FRAMES = 10 * FPS
ZONE_INERTIA = 3
PATH_STEP = 0.05 * math.hypot(WIDTH, HEIGHT) / WIDTH
READING_S = 0.1

ZONE_M = 3.0
"""Where the zone begins. Such distances are from the car's front to the stop line."""


class Published(NamedTuple):
    at_s: float
    topic: str
    message: dict[str, Any]


@dataclass(frozen=True)
class Lens:
    """A camera behind the barrier, aimed at a car near the stop line."""

    degrees: float
    behind_m: float
    aside_m: float
    height_m: float
    legible_m: float

    def box(self, distance_m: float) -> list[float]:
        corners = product((-0.9, 0.9), (distance_m, distance_m + 4.4), (0, 1.5))
        xs, ys = zip(*(self._pixel(*it) for it in corners), strict=True)
        return [max(0, min(xs)), max(0, min(ys)), min(WIDTH, max(xs)), min(HEIGHT, max(ys))]

    def _pixel(self, across_m: float, distance_m: float, up_m: float) -> tuple[float, float]:
        aim = complex(self.behind_m + 1, self.aside_m)
        panned = complex(self.behind_m + distance_m, self.aside_m + across_m) * abs(aim) / aim
        tilt = complex(abs(aim), self.height_m - 0.7)
        tilted = complex(panned.real, self.height_m - up_m) * abs(tilt) / tilt
        scale = WIDTH / 2 / math.tan(math.radians(self.degrees / 2)) / tilted.real
        return WIDTH / 2 + scale * panned.imag, HEIGHT / 2 + scale * tilted.imag


LENSES = {
    "narrow": Lens(35, behind_m=7, aside_m=2, height_m=2.5, legible_m=10),
    "wide": Lens(90, behind_m=3, aside_m=2, height_m=2.5, legible_m=2),
    "narrow head-on": Lens(35, behind_m=7, aside_m=0, height_m=1.2, legible_m=10),
    "wide head-on": Lens(90, behind_m=3, aside_m=0, height_m=1.2, legible_m=2),
}


def approach(kind: str, dice: Random) -> list[float]:
    """The distance in each frame, until the car is at the stop line."""
    match kind:
        case "brisk":
            return drive(20, 0, dice.uniform(2, 5))
        case "slow":
            return drive(10, 0, dice.uniform(0.4, 1.2))
        case "found in the zone":
            return drive(dice.uniform(1.5, ZONE_M), 0, dice.uniform(0.5, 2.5))
        case "queue":
            first = drive(20, 11, 3) + stand(11, dice.uniform(3, 30))
            second = drive(11, 5.5, dice.uniform(0.5, 2)) + stand(5.5, dice.uniform(3, 30))
            return first + second + drive(5.5, 0, dice.uniform(0.5, 2))
    raise ValueError(kind)


def drive(from_m: float, to_m: float, speed_m_s: float) -> list[float]:
    """The frames of a car that brakes with 1.5 m/s² at the end."""
    frames = [from_m]
    while (left_m := frames[-1] - to_m) > 0:
        frames.append(frames[-1] - min(speed_m_s, math.sqrt(3 * left_m)) / FPS)
    return frames


def stand(at_m: float, seconds: float) -> list[float]:
    return [at_m] * round(seconds * FPS)


@dataclass
class Frigate:
    """The camera ``entry`` with the zone ``gate``."""

    lens: Lens
    dice: Random
    version: str = "0.17"
    failures: float = 0.3
    """The fraction of the readings that yield nothing."""
    jitter: float = 0.01
    """The standard deviation of each edge, as a fraction of the box's size."""

    def track(self, plate: str, frames: Sequence[float], start_s: float) -> Iterator[Published]:
        """The messages about one tracked object."""
        boxes = [self._detect(it) for it in frames]
        motion = _Motion(boxes[:3], 0.9 if self.version == "0.16" else 0.75)
        state: dict[str, Any] = {
            "id": f"{start_s}-{plate}", "camera": "entry", "label": "car", "box": boxes[2],
            "frame_time": start_s + 2 / FPS, "false_positive": True, "stationary": False,
            "motionless_count": 0, "position_changes": 0, "current_zones": [], "path_data": [],
            "entered_zones": [], "recognized_license_plate": None,
        }  # fmt: skip
        before, zone_frames, thumbnail_area, thumbnail_s = state, 0, 0.0, 0.0
        zone_top = self.lens.box(ZONE_M)[3]
        for number, box in enumerate(boxes[3:], 3):
            now_s = start_s + number / FPS
            is_stationary = motion.still_frames > STATIONARY_FRAMES
            motion.see(box)
            zone_frames += box[3] >= zone_top
            is_in_zone = box[3] >= zone_top and zone_frames >= ZONE_INERTIA
            if _area(box) > 1.1 * thumbnail_area:
                thumbnail_area, thumbnail_s = _area(box), now_s
            significant = {
                "stationary": is_stationary,
                "position_changes": motion.changes,
                "current_zones": ["gate"] if is_in_zone else [],
                "entered_zones": ["gate"] if is_in_zone else state["entered_zones"],
                "path_data": _extended(state["path_data"], box, now_s),
                "false_positive": False,
            }
            state = state | significant
            state |= {"box": box, "frame_time": now_s, "motionless_count": motion.still_frames}
            quiet_s = 5 if thumbnail_s > before["frame_time"] else 60
            if before | significant == before and now_s - before["frame_time"] <= quiet_s:
                continue
            yield _event("new" if before["false_positive"] else "update", before, state, now_s)
            before = state
            if self._tries_to_read(state) and self._reads(frames[number]):
                yield _update(state["id"], plate, now_s)
                state = state | {"recognized_license_plate": [plate, 0.95]}
        yield _event("end", before, state, state["frame_time"] + 5)

    def scan(self, plate: str, frames: Sequence[float], start_s: float) -> Iterator[Published]:
        """The messages of a camera of ``type: lpr``, which reads each frame with motion."""
        for number, distance_m in enumerate(frames):
            if distance_m != frames[number - 1] and self._reads(distance_m):
                yield _update(f"{start_s}-{plate}", plate, start_s + number / FPS)

    def _detect(self, distance_m: float) -> list[float]:
        left, top, right, bottom = box = self.lens.box(distance_m)
        edges = zip(box, (right - left, bottom - top) * 2, strict=True)
        return [round(self.dice.gauss(edge, self.jitter * size)) for edge, size in edges]

    def _tries_to_read(self, state: dict[str, Any]) -> bool:
        if self.version == "0.16":
            return not state["stationary"]
        if state["stationary"]:
            return bool(state["motionless_count"] <= STATIONARY_FRAMES + 5 * FPS)
        return bool(state["position_changes"])

    def _reads(self, distance_m: float) -> bool:
        return -0.3 < distance_m < self.lens.legible_m and self.dice.random() >= self.failures


class _Motion:
    """Counts the frames for which an object has kept its place."""

    def __init__(self, boxes: list[list[float]], overlap_min: float) -> None:
        self.still_frames = self.changes = 0
        self._overlap_min = overlap_min
        self._recent, self._at_place = list(boxes), list(boxes)
        self._place: list[float] = [0, 0, WIDTH, HEIGHT]
        self._was_off = False

    def see(self, box: list[float]) -> None:
        self._recent = [*self._recent[-9:], box]
        edges = list(zip(*self._recent, strict=True))
        is_stationary = self.still_frames >= STATIONARY_FRAMES
        with_mean = _overlap(box, [fmean(it) for it in edges])
        with_place = _overlap(self._place, [median(it) for it in edges])
        least = 0.6 if is_stationary else self._overlap_min
        is_off = with_mean < 0.2 or max(with_mean, with_place) < least
        if is_off and (self._was_off or not is_stationary):
            self.changes += is_stationary or not self.changes
            self.still_frames, self._recent, self._at_place, self._place = 0, [], [box], box
        else:
            self.still_frames += 1
            self._at_place = [*self._at_place, box][:10]
            left, top, right, bottom = map(sorted, zip(*self._at_place, strict=True))
            skip = round(0.15 * (len(left) - 1))
            self._place = [left[skip], top[skip], right[-1 - skip], bottom[-1 - skip]]
        self._was_off = is_off


def _extended(path: list[Any], box: list[float], now_s: float) -> list[Any]:
    foot = [(box[0] + box[2]) / 2 / WIDTH, box[3] / HEIGHT]
    is_step = len(path) < 2 or math.dist(path[-1][0], foot) >= PATH_STEP
    return [*path, [foot, now_s]] if is_step else path


def _area(box: list[float]) -> float:
    return max(0, box[2] - box[0]) * max(0, box[3] - box[1])


def _overlap(one: list[float], other: list[float]) -> float:
    shared = _area([*map(max, one[:2], other[:2]), *map(min, one[2:], other[2:])])
    return shared / (_area(one) + _area(other) - shared)


def _event(kind: str, before: dict[str, Any], after: dict[str, Any], at_s: float) -> Published:
    return Published(at_s, "frigate/events", {"type": kind, "before": before, "after": after})


def _update(id_: str, plate: str, at_s: float) -> Published:
    message = {"type": "lpr", "id": id_, "camera": "entry", "plate": plate, "score": 0.95}
    topic = "frigate/tracked_object_update"
    return Published(at_s + READING_S, topic, message | {"timestamp": at_s})
