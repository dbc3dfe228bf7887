"""Decide when a scheduled rotation is due.

A rotation is due once the interval has passed or, without an interval, once a new window has opened. It then waits for
an open window and the instance's minimum spacing. An invalid schedule yields `Deferred` instead of raising, so that the
reconcile continues.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, tzinfo
from enum import StrEnum
from typing import Final

from moorage.core import cron
from moorage.core.cron import moment
from moorage.core.durations import parse_duration
from moorage.core.errors import InputError
from moorage.pocketid.types.client_secret import Rotation, RotationWindow

ZERO: Final = timedelta(0)
_MAX_DURATION: Final = timedelta(days=36525)
_MAX_CLOCK_SKEW: Final = timedelta(hours=1)
HEAD_START: Final = timedelta(minutes=1)
"""The longest a slot is reserved for an older secret, so that a stuck client cannot block the others."""


class Deferral(StrEnum):
    """Why a due rotation waits. The value is a metric label."""

    WINDOW_CLOSED = "window_closed"
    WINDOW_MISSED = "window_missed"
    MIN_SPACING = "min_spacing"
    WINDOW_ERROR = "window_error"


@dataclass(frozen=True, slots=True)
class Rotate:
    """Rotate now."""


@dataclass(frozen=True, slots=True)
class Deferred:
    """A due rotation that must wait. `until` is None if the schedule is invalid."""

    reason: Deferral
    until: datetime | None
    message: str


@dataclass(frozen=True, slots=True)
class NotDue:
    """`next` is the next rotation time, or None if rotation is disabled."""

    next: datetime | None


Verdict = Rotate | Deferred | NotDue


@dataclass(frozen=True, slots=True)
class Spacing:
    """The instance's last rotation and minimum gap. `older_is_due` means that an older secret is also due."""

    last: datetime | None = None
    minimum: timedelta = ZERO
    older_is_due: bool = False


@dataclass(frozen=True, slots=True)
class Opening:
    """Whether a window is open, and when it next opens and closes."""

    is_open: bool
    opens: datetime
    closes: datetime


@dataclass(frozen=True, slots=True)
class Window:
    schedule: cron.Schedule
    length: timedelta

    def current(self, now: datetime) -> datetime | None:
        """Return the start of the opening that contains `now`. The end is exclusive."""
        opened_at = self.schedule.next(now - self.length)
        return opened_at if opened_at <= now else None

    def first(self, moment: datetime) -> datetime:
        """Return the first open time at or after `moment`."""
        return moment if self.current(moment) else self.schedule.next(moment)

    def gap(self, now: datetime) -> timedelta:
        upcoming = self.schedule.after(now)
        first = next(upcoming)
        return next(upcoming) - first


def due(now: datetime, anchor: datetime, rotation: Rotation | None, zone: tzinfo, spacing: Spacing) -> Verdict:
    """Whether the secret is rotated now. `anchor` is the last rotation, or the creation of the resource."""
    if rotation is None or not rotation.enabled:
        return NotDue(None)
    try:
        interval, window = _interval(rotation), window_of(rotation.window, zone, now)
    except InputError as error:
        return Deferred(Deferral.WINDOW_ERROR, None, f"clientSecretRotation: {error}")
    return _evaluate(now.astimezone(UTC), anchor.astimezone(UTC), interval, window, spacing)


def _evaluate(
    now: datetime, anchor: datetime, interval: timedelta | None, window: Window | None, spacing: Spacing
) -> Verdict:
    start = _trigger(anchor, interval, window)
    if start is None:
        return NotDue(None)
    if now < start:
        return NotDue(window.first(start) if window else start)
    if window and not window.current(now):
        return _closed(now, window, missed=interval is None)
    if spacing.last is not None and now < (free := spacing.last + spacing.minimum):
        return Deferred(Deferral.MIN_SPACING, window.first(free) if window else free, _SPACED)
    if spacing.older_is_due and now < (kept := _reserved_until(now, start, window, spacing)):
        return Deferred(Deferral.MIN_SPACING, kept, _SPACED)
    return Rotate()


_SPACED: Final = (
    "waiting for another client's rotation; the instance's OIDCClientRotation.minSpacing has not passed yet"
)
"""Constant, so that the whole wait emits one event."""


def _reserved_until(now: datetime, start: datetime, window: Window | None, spacing: Spacing) -> datetime:
    """Return the end of the head start. It ends before the next slot and leaves half of the remaining window."""
    free = max(start, spacing.last + spacing.minimum) if spacing.last else start
    longest = min(HEAD_START, spacing.minimum)
    if window is None or (opened := window.current(now)) is None:
        return free + longest
    free = max(free, opened)
    return free + min(longest, (opened + window.length - free) / 2)


def _trigger(anchor: datetime, interval: timedelta | None, window: Window | None) -> datetime | None:
    """Return the time at which the rotation becomes due."""
    if interval is not None:
        return anchor + interval
    return None if window is None else window.schedule.next(anchor)


def _closed(now: datetime, window: Window, *, missed: bool) -> Deferred:
    upcoming = window.schedule.next(now)
    if missed:
        return Deferred(Deferral.WINDOW_MISSED, upcoming, "an opening of the window passed without a rotation")
    return Deferred(Deferral.WINDOW_CLOSED, upcoming, "the interval has passed; the window is closed")


def window_of(window: RotationWindow | None, zone: tzinfo, now: datetime) -> Window | None:
    """Parse a window. Raise `InputError` if it is malformed or its openings touch."""
    if window is None:
        return None
    found = Window(cron.read(window.opens, zone), duration("window.closesAfter", window.closes_after))
    if found.length <= ZERO:
        raise InputError(f"window.closesAfter {window.closes_after}", "must be longer than zero")
    if found.length >= (gap := found.gap(now)):
        reason = f"must be shorter than the time between two openings, and the next two are {_span(gap)} apart"
        raise InputError(f"window.closesAfter {window.closes_after}", reason)
    return found


def opening(now: datetime, rotation: Rotation | None, zone: tzinfo) -> Opening | None:
    if rotation is None or not rotation.enabled:
        return None
    try:
        window = window_of(rotation.window, zone, now)
    except InputError:
        return None
    if window is None:
        return None
    upcoming = window.schedule.next(now)
    opened_at = window.current(now)
    return Opening(opened_at is not None, upcoming, (opened_at or upcoming) + window.length)


def duration(field: str, text: str) -> timedelta:
    """Parse a Go duration, or raise `InputError` naming the field."""
    try:
        found = timedelta(seconds=parse_duration(text))
    except (ValueError, OverflowError) as error:
        raise InputError(f"{field} {text!r}", "is not a duration such as 90m or 24h") from error
    if abs(found) > _MAX_DURATION:
        raise InputError(f"{field} {text!r}", "is longer than a hundred years")
    return found


def span_of(text: str | None) -> timedelta:
    """Parse an overlap or spacing. Invalid values count as zero, so that nothing waits forever."""
    try:
        return ZERO if text is None else max(duration("", text), ZERO)
    except InputError:
        return ZERO


def spacing_of(last: str | None, minimum: str | None, now: datetime) -> Spacing:
    return Spacing(past_time(last, now), span_of(minimum))


def past_time(text: str | None, now: datetime) -> datetime | None:
    """Parse a time, ignoring one in the future. Otherwise one annotation could block all rotations on an instance."""
    found = moment(text)
    return None if found is None or found - now > _MAX_CLOCK_SKEW else found


def anchor_of(rotated_at: str | None, created_at: str, now: datetime) -> datetime:
    """Return the last rotation time, falling back to the creation time."""
    return past_time(rotated_at, now) or moment(created_at) or cron.EPOCH


def forward(recorded: datetime | None, observed: datetime | None) -> datetime | None:
    """Return the observed time if it is later than the recorded one."""
    if observed is None or (recorded is not None and observed <= recorded):
        return None
    return observed


def _interval(rotation: Rotation) -> timedelta | None:
    return None if rotation.interval is None else duration("interval", rotation.interval)


def _span(gap: timedelta) -> str:
    return "".join(_units(int(gap.total_seconds())))


def _units(seconds: int) -> Iterator[str]:
    for size, unit in ((3600, "h"), (60, "m"), (1, "s")):
        count, seconds = divmod(seconds, size)
        if count:
            yield f"{count}{unit}"
