"""The command that sets the holidays."""

from collections.abc import Iterator

from parkingd.carpark.api.commands import SetHolidays
from parkingd.carpark.api.outcomes import Change, SettingChange
from parkingd.carpark.operator.mode_settings import extended, is_retry, write_timetable
from parkingd.core.lot.holidays import DATES_MAX, NO_HOLIDAYS, Holidays
from parkingd.core.lot.modes import ADMISSION, Modes
from parkingd.core.lot.registers import HOLIDAYS, KNOWN, OPEN
from parkingd.core.lot.timetables import Hold
from parkingd.core.remarks import Coded
from parkingd.core.time.ids import Now
from parkingd.core.time.zones import date_text
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.context.node_context import NodeContext


def set_holidays(shared: NodeContext, command: SetHolidays, now: Now) -> Change | Failure:
    """Replace the holidays with the given periods that are not over."""
    state = shared.replica.state
    modes = state.metadata.modes
    today = modes.calendar.day(shared.clock.site_time(now).ms)
    given = Holidays.parse(command.holidays)
    old, new = modes.calendar.holidays.not_over(today), given.not_over(today)
    # A caller that gives the current list, or `none`, has named what it removes.
    is_named = command.replace or command.current is not None or not given.periods
    lost = Holidays() if is_named else old.since(today).without(new)
    if not is_retry(state, command) and (refusal := _refusal(given, new, lost, today)):
        return refusal
    change = SettingChange(HOLIDAYS, old.text, new.text)
    outcome = write_timetable(shared, command, (HOLIDAYS, new.stored), change, command.current, now)
    if not new.periods:
        return outcome
    return extended(outcome, "", *_warnings(modes, given.without(new)))


def _refusal(given: Holidays, new: Holidays, lost: Holidays, today: int) -> Failure | None:
    if given.periods and not new.periods:
        reason = Coded("all these dates have passed", "holidays_all_past")
        hint = f"today is {date_text(today)}; `{NO_HOLIDAYS}` removes all holidays"
        return Failure(ErrorCode.USAGE, reason, hint)
    if new.date_count > DATES_MAX:
        text = f"the list has {new.date_count} dates, and at most {DATES_MAX} are possible"
        reason = Coded(text, "too_many_holidays", max=DATES_MAX)
        return Failure(ErrorCode.USAGE, reason, "a range counts as two; add the last ones later")
    if lost.periods:
        text = f"the list lacks these coming holidays: {lost.text}"
        reason = Coded(text, "holidays_would_be_lost", dates=lost.text)
        return Failure(ErrorCode.USAGE, reason, "give them too, or remove them with --replace")
    return None


def _warnings(modes: Modes, past: Holidays) -> Iterator[str]:
    if past.periods:
        text = f"these dates have passed, and are omitted: {past.text}"
        yield Coded(text, "holidays_past", dates=past.text)
    admission = modes.timetable(ADMISSION)
    if admission.weekly:
        return
    if not any(modes.timetable(it).rows_of(OPEN) for it in modes.timed):
        text = "holidays have no effect until admission has hours, or a gate has open hours"
        yield Coded(text, "holidays_unused")
    elif admission.hold != Hold(KNOWN):
        text = (
            "visitors still come in on holidays, because admission has no hours; "
            "`parkingd-ctl set admit all --hours 7-19` gives it some"
        )
        yield Coded(text, "holidays_admit_visitors")
