"""Compares the outcomes of one sequence of nights with the truth, and with each other.

1. While the release has given the true list with status 0 on every night, so does the tree.
2. Whether the tree refuses a file does not depend on the date. A refusal that the release makes
   too may stay, if the table of columns shows its column as not used on the other dates.
3. If the release refuses a file, and the tree admits one of its blocked or expired cars,
   the tree's table shows the values of that column.
4. The tree admits no car that an attendant has blocked.

The release lets a file lift or shorten an attendant's block. So it plays each sequence without
those blocks, and only shows whether the files can be read.

The cases that rules 2 and 3 permit are reported, but are not failures.
"""

import re
from typing import NamedTuple

from tests.sim.nightly.nights import BLOCKED_BY_HAND

_REFUSED = 2
_COLUMN_OF_OBSTACLE = {"blocked": "access", "expired": "until"}


class Finding(NamedTuple):
    cause: str
    """It is the same for similar findings."""
    night: int
    is_failure: bool = True


def faults(layout, night, outcome):
    """Yields each difference from the truth, as its kind and its plate."""
    if outcome.status:
        yield f"status {outcome.status}: {_gist(outcome.messages)}", ""
        return
    for car in night.cars:
        for day, admitted in zip(night.visits, outcome.admitted, strict=True):
            obstacle = car.obstacle(day)
            if obstacle and car.plate in admitted:
                yield f"{car.history} is admitted, although {obstacle}", car.plate
            elif not obstacle and car.plate not in admitted:
                yield f"{car.history} is denied", car.plate
        if car.has_row and not car.obstacle(night.day):
            entry = outcome.entries.get(car.plate, {})
            if car.group and entry.get("group") != car.group:
                yield "a wrong group", car.plate
            if layout.keeps_holders and entry.get("holder") != car.holder:
                yield "a wrong holder", car.plate


def true_nights(keeper, outcomes):
    """The number of nights before the first fault."""
    for number, (night, outcome) in enumerate(zip(keeper.nights, outcomes, strict=True)):
        if any(faults(keeper.layout, night, outcome)):
            return number
    return len(outcomes)


def findings(keeper, release, tree):
    """At most one finding for each rule, from the outcomes of both versions."""
    rules = (
        _lost_readings(keeper, release, tree),
        _refusals_by_date(release, tree),
        _lost_refusals(keeper, release, tree),
        _lost_blocks(keeper, tree),
    )
    worst = (max(rule, key=lambda it: it.is_failure, default=None) for rule in rules)
    return list(filter(None, worst))


def _lost_readings(keeper, release, tree):
    number = true_nights(keeper, tree)
    if true_nights(keeper.without_blocks_by_hand(), release) > number:
        kind, _ = next(faults(keeper.layout, keeper.nights[number], tree[number]))
        yield Finding(f"right only in the release: {kind}", number)


def _refusals_by_date(release, tree):
    for number, outcome in enumerate(tree):
        refusals = {n: text for n, (status, text) in enumerate(outcome.runs) if status == _REFUSED}
        others = [text for status, text in outcome.runs if status != _REFUSED]
        if refusals and others:
            olds = (release[number].runs[n] for n in refusals)
            is_kept = all(status == _REFUSED for status, _ in olds)
            column = re.search(r"the column '(.*?)'", min(refusals.values()))
            is_announced = bool(column) and all(_shows(it, column[1], "not used") for it in others)
            cause = f"refused only on some dates, {'as' if is_kept else 'unlike'} in the release,"
            cause += f" {'with' if is_announced else 'without'} notice: "
            cause += _gist(min(refusals.values()))
            yield Finding(cause, number, is_failure=not (is_kept and is_announced))


def _lost_refusals(keeper, release, tree):
    layout = keeper.layout
    for number, (night, old, new) in enumerate(zip(keeper.nights, release, tree, strict=True)):
        if old.status != _REFUSED or new.status == _REFUSED:
            continue
        obstacles = {
            car.obstacle(day)
            for day, admitted in zip(night.visits, new.admitted, strict=True)
            for car in night.cars
            if car.has_row and car.plate in admitted
        }
        for obstacle, meaning in _COLUMN_OF_OBSTACLE.items():
            if obstacle in obstacles and layout.has(meaning):
                is_named = _shows(new.messages, layout.label(meaning), r"[\w ]+: ")
                cause = f"{obstacle} car admitted {'with' if is_named else 'without'} notice"
                cause += f"; formerly refused: {_gist(old.messages)}"
                yield Finding(cause, number, is_failure=not is_named)


def _lost_blocks(keeper, tree):
    for number, (night, outcome) in enumerate(zip(keeper.nights, tree, strict=True)):
        if outcome.status == _REFUSED:
            continue
        for day, admitted in zip(night.visits, outcome.admitted, strict=True):
            if any(it.is_blocked_by_hand(day) and it.plate in admitted for it in night.cars):
                yield Finding(f"a car is admitted, although {BLOCKED_BY_HAND}", number)


def _shows(messages, column, rest):
    """Whether the table has a line for the column with this name or number, which goes on as the
    pattern ``rest``. A line has no values if the file lets no car in."""
    return re.search(rf"(?m)^    (column )?{re.escape(column)}, {rest}", messages) is not None


def _gist(messages):
    """The first error, without the names and numbers of its file."""
    lines = messages.splitlines()
    errors = (it for it in lines if re.match(r"parkingd-ctl: (?!warning)|list\.\w+:\d+: ", it))
    error = next(errors, lines[-1]).removeprefix("parkingd-ctl: ")
    return re.sub(r"list\.\w+[:\d]* ", "", re.sub(r"'[^']*'(, '[^']*')*|\b\d+\b(?!:)", "_", error))
