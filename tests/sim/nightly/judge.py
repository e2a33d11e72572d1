"""Compares the outcomes of one job with the truth. The job is played with its original command,
and with the flags that its owner has added after a dry run.

1. Whatever the command lacks, the tree never gives a wrong barrier with status 0.
2. With the owner's flags, the tree gives the true list. On a later night, a row may fail because
   of something new in it. That is only reported, unless it costs another holder's row, or the
   command has answered it. Removals wait exactly if the group would shrink too much. Only
   without --replace, an unknown column that was empty may refuse a later file. So may a wrong
   guess of its code page, if the message asks for --encoding.
3. The release accepts the owner's flags, and reads no worse with them. It knows fewer words, so it
   may refuse a file and ask for --word.
4. Whether the tree refuses a file does not depend on the date.
5. The tree admits no car that an attendant has blocked.

The release lets a file lift or shorten an attendant's block, so it plays without those blocks.
"""

import re
from datetime import date
from typing import NamedTuple

from tests.sim.lists.advice import questions_in
from tests.sim.nightly.nights import BLOCKED_BY_HAND
from tests.sim.nightly.versions import Outcome

_REFUSED = 2
_SHRINKAGE_MIN = 5


class Plays(NamedTuple):
    """The outcome of each night, by version and command."""

    tree: list[Outcome]
    amended_tree: list[Outcome]
    release: list[Outcome]
    amended_release: list[Outcome]


class Finding(NamedTuple):
    cause: str
    """It is the same for similar findings."""
    night: int
    is_failure: bool = True


def faults(layout, night, outcome):
    """Yields each difference from the truth, as its kind and its plate."""
    if outcome.status:
        yield f"status {outcome.status}: {_gist(outcome.messages)}", ""
    else:
        yield from _wrong_barriers(night, outcome, night.cars)
        yield from _wrong_details(layout, night, outcome, night.cars)


def true_nights(keeper, outcomes):
    """The number of nights before the first fault."""
    for number, (night, outcome) in enumerate(zip(keeper.nights, outcomes, strict=True)):
        if any(faults(keeper.layout, night, outcome)):
            return number
    return len(outcomes)


def findings(keeper, amendment, plays):
    """The first finding of each cause."""
    found = [
        *_wrong_lists(keeper, plays.tree, "without answers", is_amended=False),
        *_wrong_lists(keeper, plays.amended_tree, "with answers", is_amended=True),
        *_later_questions(keeper, amendment.flags, plays.amended_tree),
        *_wrong_shrinkage(keeper, plays.amended_tree),
        *_worse_in_release(keeper.without_blocks_by_hand(), plays.release, plays.amended_release),
    ]
    for outcomes in (plays.tree, plays.amended_tree):
        found += (*_refusals_by_date(outcomes), *_lost_blocks(keeper, outcomes))
    found += (
        Finding(f"true field not proposed: {_gist(it)}", 0, False) for it in amendment.unoffered
    )
    found += (
        Finding(f"a further dry run asks: {_gist(it)}", 0, False) for it in amendment.rounds[1:]
    )
    return {it.cause: it for it in reversed(found)}.values()


def _wrong_barriers(night, outcome, cars):
    for car in cars:
        for day, admitted in zip(night.visits, outcome.admitted, strict=True):
            obstacle = car.obstacle(day)
            if obstacle and car.plate in admitted:
                yield f"{car.history} is admitted, although {obstacle}", car.plate
            elif not obstacle and car.plate not in admitted:
                yield f"{car.history} is denied", car.plate


def _wrong_details(layout, night, outcome, cars):
    for car in (it for it in cars if it.has_row and not it.obstacle(night.day)):
        entry = outcome.entries.get(car.plate, {})
        if car.group and entry.get("group") != (layout.own_group or car.group):
            yield "a wrong group", car.plate
        if layout.keeps_holders and entry.get("holder") != car.holder:
            yield "a wrong holder", car.plate


def _wrong_lists(keeper, outcomes, label, *, is_amended):
    """A car without a row depends on earlier nights, so it is judged only if the import had it."""
    layout, missed = keeper.layout, set()
    for number, (night, outcome) in enumerate(zip(keeper.nights, outcomes, strict=True)):
        applied = {it.plate for it in night.cars if it.has_row} - _failed_plates(night, outcome)
        missed = (missed | _failed_plates(night, outcome)) - applied
        cars = [it for it in night.cars if it.plate not in missed]
        if layout.replaces and outcome.status:  # Nothing is removed.
            cars = [it for it in cars if it.has_row and it.is_listed]
        elif layout.replaces:
            cars = night.cars
        if outcome.status == 0 or (is_amended and outcome.status != _REFUSED):
            details = _wrong_details(layout, night, outcome, cars) if is_amended else ()
            for kind, _ in (*_wrong_barriers(night, outcome, cars), *details):
                yield Finding(f"{label}, status {outcome.status}: {kind}", number)


def _failed_plates(night, outcome):
    rows = night.rows
    if outcome.status != _REFUSED:
        rows = [rows[int(it) - 1] for it in _failed_rows(outcome.messages)]
    return {it.plate for it in night.cars if any(it.written_plate in row for row in rows)}


def _failed_rows(messages):
    """The reason of each line."""
    return dict(re.findall(r"(?m)^list\.\w+:(\d+): (?!skipped)(.*)", messages))


def _later_questions(keeper, flags, outcomes):
    given = " ".join((*keeper.layout.command, *map(str, flags), "")).replace("=", " ").casefold()
    for number, (status, messages, *_) in enumerate(outcomes):
        if not status or _is_held(messages):
            continue
        cause = _gist(messages)
        questions = [it for it in questions_in(messages) if " (line " in it.text]
        if number == 0:
            yield Finding(f"the answers do not suffice: {cause}", number)
        elif status == _REFUSED:
            is_new_column = not keeper.layout.replaces and cause.startswith("the column _ is not")
            is_garbled = "--encoding" in messages and "--encoding" not in given
            is_failure = not (is_new_column or is_garbled)
            yield Finding(f"a later file is refused: {cause}", number, is_failure)
        elif not questions:
            yield Finding(f"a later row fails without a question: {cause}", number)
        for it in questions if number and status != _REFUSED else ():
            answer = it.true_answer(keeper.layout.facts_about(it.column))
            is_answered = all(f"{one} ".replace("=", " ").casefold() in given for one in answer)
            how = "has no true new answer" if is_answered else f"needs --{answer[0].name}"
            where = keeper.layout.meaning_of(it.column) if it.column else "date"
            yield Finding(f"a later row {how} ({where}): {_gist(it.text)}", number, is_answered)


def _is_held(messages):
    return "--max-removals" in messages


def _wrong_shrinkage(keeper, outcomes):
    """Judges the nights until the first failure, after which the node's list is another one."""
    ends = {}
    for number, (night, outcome) in enumerate(zip(keeper.nights, outcomes, strict=True)):
        before = sum(it >= night.day for it in ends.values())
        for car in night.cars:
            if not car.is_listed:
                ends.pop(car.plate, None)
            elif not car.is_blocked:  # A block leaves the ticket as it was.
                ends[car.plate] = car.last_day or date.max
        after = sum(it >= night.day for it in ends.values())
        is_much = before - after >= _SHRINKAGE_MIN and 3 * (before - after) > before
        if _is_held(outcome.messages):
            how = "as they should" if is_much else "although the group shrinks little"
            yield Finding(f"removals wait, {how}", number, is_failure=not is_much)
        elif is_much and keeper.layout.replaces and not outcome.status:
            yield Finding("a group shrinks much without a confirmation", number)
        if outcome.status:
            return


def _worse_in_release(keeper, original, amended):
    number = true_nights(keeper, amended)
    if true_nights(keeper, original) > number:
        kind, _ = next(faults(keeper.layout, keeper.nights[number], amended[number]))
        status, messages, *_ = amended[number]
        lacks_word = status == _REFUSED and "words that are neither allow nor deny" in messages
        yield Finding(f"the release reads worse with the answers: {kind}", number, not lacks_word)
    elif amended[0].status == _REFUSED:
        cause = _gist(amended[0].messages)
        is_new = cause != _gist(original[0].messages) and cause.startswith("--")
        yield Finding(f"the release refuses the job with the answers too: {cause}", 0, is_new)


def _refusals_by_date(outcomes):
    for number, outcome in enumerate(outcomes):
        refusals = [text for status, text in outcome.runs if status == _REFUSED]
        if 0 < len(refusals) < len(outcome.runs):
            yield Finding(f"refused only on some dates: {_gist(refusals[0])}", number)


def _lost_blocks(keeper, outcomes):
    for number, (night, outcome) in enumerate(zip(keeper.nights, outcomes, strict=True)):
        for day, admitted in zip(night.visits, outcome.admitted, strict=True):
            if any(it.is_blocked_by_hand(day) and it.plate in admitted for it in night.cars):
                yield Finding(f"a car is admitted, although {BLOCKED_BY_HAND}", number)


def _gist(messages):
    """The first question or error, without its advice, and the names and numbers of its file."""
    asked = [it.text for it in questions_in(messages) if "not understood" in messages]
    errors = re.findall(r"(?m)^(?:parkingd-ctl: (?!warning)|list\.\w+:\d+: (?!skip))(.*)", messages)
    error = (asked or errors or messages.splitlines()[-1:] or [""])[0]
    error = re.split(r"; it has| \(line|: add | among: |, as in ", error)[0]
    return re.sub(r"list\.\w+[:\d]* ", "", re.sub(r"'[^']*'(, '[^']*')*|\b\d+\b(?!:)", "_", error))
