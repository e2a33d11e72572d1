"""Turns screens into an animated SVG picture.

GitHub shows an SVG file as an image, in which CSS animations run and scripts do not. So the frames
lie below each other on a strip, which an animation moves from one to the next. Each distinct row is
drawn once, and the frames refer to it.
"""

from collections.abc import Sequence
from itertools import accumulate
from typing import NamedTuple

from parkingd.cli.top.ink import Row, plain_text
from parkingd.cli.top.svg import CELL_HEIGHT, MARGIN, document, shapes


class Frame(NamedTuple):
    """The rows of a screen, and how long they are shown."""

    rows: Sequence[Row]
    seconds: float


def animated_svg(frames: Sequence[Frame], title: str, description: str) -> str:
    """The SVG document. A viewer that plays no animation shows the last frame."""
    height = len(frames[0].rows) * CELL_HEIGHT + 2 * MARGIN
    distinct = dict.fromkeys(row for frame in frames for row in frame.rows if plain_text(row))
    ids = {row: f"r{number}" for number, row in enumerate(distinct)}
    drawn = [
        f'<g id="{name}">{"".join(map(str.strip, shapes(0, row)))}</g>' for row, name in ids.items()
    ]
    strip = [
        "".join(
            f'<use href="#{ids[row]}" y="{number * height + at * CELL_HEIGHT}"/>'
            for at, row in enumerate(frame.rows)
            if row in ids
        )
        for number, frame in enumerate(frames)
    ]
    body = [_style(frames, height), "<defs>", *drawn, "</defs>", '<g id="strip">', *strip, "</g>"]
    return document(frames[0].rows, body, title, description)


def _style(frames: Sequence[Frame], height: int) -> str:
    *starts_s, total_s = accumulate((frame.seconds for frame in frames), initial=0.0)
    steps = "".join(
        f"{100 * start_s / total_s:.3f}%{{transform:translateY({-number * height}px)}}"
        for number, start_s in enumerate(starts_s)
    )
    last = f"transform:translateY({(1 - len(frames)) * height}px)"
    playing = f"animation:play {total_s:.1f}s step-end infinite"
    return f"<style>#strip{{{last};{playing}}}@keyframes play{{{steps}}}</style>"
