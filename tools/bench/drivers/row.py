"""The row ``drivers``: plays the day on real daemons, in real time."""

import shutil
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack
from functools import partial
from statistics import mean
from typing import Final, NamedTuple

from tools.bench.drivers.cameras import Report, reports
from tools.bench.drivers.judge import HELPED_S, PROMPT_S, Message, Switching, judge, name_of
from tools.bench.drivers.plan import SHORT, WHOLE, Day, plan
from tools.bench.drivers.site import Site
from tools.bench.figures import Figure, Unavailable

SEED: Final = 0
FAULT_LEAD_S: Final = 0.2
"""A part fails or returns this long before the driver of the same second."""


class Step(NamedTuple):
    at_s: float
    act: Callable[[], None]


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Play one day, whatever ``runs`` is."""
    if shutil.which("mosquitto") is None:
        raise Unavailable("mosquitto is not installed")
    day = plan(SHORT if quick else WHOLE, SEED)
    with ExitStack() as cleanup:
        site = Site(day, cleanup)
        began_s = time.monotonic()
        lag_s = _play(_steps(day, site, began_s), began_s)
        pulses = [
            Switching(at_s - began_s, gate)
            for gate, relay in site.relays.items()
            for at_s in relay.pulses_s
        ]
        messages = [
            Message(
                at_s - began_s, it["title"], it["type"] == "success", it["message"].splitlines()
            )
            for at_s, it in site.webhook.received
        ]
    lag = _figure("longest delay of the benchmark itself", "s", lag_s)
    return [*_figures(day, pulses, messages), lag]


def _steps(day: Day, site: Site, began_s: float) -> Iterator[Step]:
    for report in reports(day, time.time()):
        yield Step(report.at_s, partial(_send, site, report, began_s))
    for second in range(day.end_s):
        before, after = day.troubles_at(second - 1), day.troubles_at(second)
        for trouble in before ^ after:
            change = site.fail if trouble in after else site.repair
            yield Step(second - FAULT_LEAD_S, partial(change, trouble))
    yield Step(day.end_s, site.assert_whole)


def _send(site: Site, report: Report, began_s: float) -> None:
    """Send a report, unless it comes from a waiting driver who has got through meanwhile."""
    if (wait := report.if_waiting) is not None:
        pulses_s = site.relays[wait.gate].pulses_s
        if any(wait.begin_s <= it - began_s < wait.end_s for it in pulses_s):
            return
    site.send(report)


def _play(steps: Iterable[Step], began_s: float) -> float:
    """Take each step at its time. Returns the longest delay of a step."""
    lag_s = 0.0
    for step in sorted(steps, key=lambda it: it.at_s):
        due_s = began_s + step.at_s
        time.sleep(max(0, due_s - time.monotonic()))
        lag_s = max(lag_s, time.monotonic() - due_s)
        step.act()
    return lag_s


def _figures(day: Day, pulses: list[Switching], messages: list[Message]) -> Iterator[Figure]:
    verdict = judge(day, pulses, messages)
    holders = sum(it.is_holder for it in day.drivers)
    delayed = verdict.delayed_holders
    causes = [f"{cause}: {count}" for cause, count in delayed.most_common()]
    what = f"holders without a pulse within {PROMPT_S} s"
    yield _figure(what, f"of {holders}", delayed.total(), causes)
    strangers = len(day.drivers) - holders
    yield _figure("strangers with a pulse", f"of {strangers}", verdict.admitted_strangers)

    runs = [
        f"{'UNTOLD' if it in verdict.untold_runs else 'told'}: {len(it.waiting)} waiting at gate "
        f"{it.subject} from {it.begin_s} s, {name_of(it.cause)}"
        for it in verdict.runs
    ]
    what = "runs of waiting drivers and stuck relays of which nobody was told"
    yield _figure(what, f"of {len(runs)}", len(verdict.untold_runs), runs, must=0)

    needless = verdict.needless_messages
    titles = [
        f"{'NEEDLESS' if it in needless else 'needed'} at {it.at_s:.0f} s: {it.title}"
        for it in messages
    ]
    yield _figure("messages about nothing", f"of {len(titles)}", len(needless), titles, must=0)

    forgotten = [
        f"at gate {it.gate} from {it.at_s} s, {cause}"
        for it, cause in verdict.forgotten_holders.items()
    ]
    what = f"holders who neither got through nor caused a message within {HELPED_S} s"
    yield _figure(what, f"of {holders}", len(forgotten), forgotten, must=0)

    counts = verdict.pulse_counts or [0]
    notes = [f"at most {max(counts)}", f"pulses without a car: {len(pulses) - sum(counts)}"]
    yield _figure("pulses for each car that got any", "mean", mean(counts), notes)


def _figure(
    what: str, unit: str, value: float, notes: Iterable[str] = (), must: int | None = None
) -> Figure:
    note = "".join(f"\n    {it}" for it in notes)
    return Figure("drivers", what, unit, (value,), must=must, note=note)
