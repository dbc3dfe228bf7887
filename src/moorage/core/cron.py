"""Cron schedules as Kubernetes CronJobs read them.

An expression has five fields, or is a descriptor such as `@daily` or `@every 1h`, optionally after `CRON_TZ=<zone>` or
`TZ=<zone>`. If both day and weekday are restricted, either may match. 7 for Sunday, `L` and `#` are not supported.

A time that a clock change skips fires right after the gap, and a repeated time fires once. Where clocks change by half
an hour (only Lord Howe), an hourly pattern may lose one firing.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, tzinfo
from functools import lru_cache
from typing import Final
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from cronsim import CronSim, CronSimError

from .durations import parse_duration
from .errors import InputError

EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_DESCRIPTORS: Final = {
    "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *", "@monthly": "0 0 1 * *", "@weekly": "0 0 * * 0",
    "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@hourly": "0 * * * *",
}  # fmt: skip
_EVERY: Final = "@every "
_PREFIXES: Final = ("CRON_TZ=", "TZ=")
_PIECE: Final = re.compile(r"[,/-]")
_WORD: Final = re.compile(r"\*|\d{1,4}|[A-Za-z]{3}")
_OPEN_STEP: Final = re.compile(r"(?<![-\w])(\w+)/")
"""An open-ended weekday step such as `5/2`, which ends at 6 in Kubernetes but at 7 in cronsim."""


@dataclass(frozen=True, slots=True)
class Schedule:
    """A parsed expression: `every` for `@every`, and `fields` otherwise."""

    fields: str
    zone: tzinfo
    every: timedelta | None = None

    def after(self, moment: datetime, origin: datetime = EPOCH) -> Iterator[datetime]:
        """Yield the firing times after `moment`, in UTC. `@every` counts from `origin`."""
        if self.every is not None:
            yield from _multiples(moment, origin, self.every)
            return
        last = moment.astimezone(UTC)
        for found in CronSim(self.fields, moment.astimezone(self.zone)):
            at = found.astimezone(UTC)
            # Around a clock change, cronsim can return a duplicate or a time in the past.
            if at > last:
                last = at
                yield at

    def next(self, moment: datetime, origin: datetime = EPOCH) -> datetime:
        return next(self.after(moment, origin))

    def latest(self, moment: datetime, origin: datetime = EPOCH) -> datetime | None:
        """Return the last firing at or before `moment`, or None if there is none in fifty years or since `origin`."""
        if self.every is not None:
            count = (moment - origin) // self.every
            return origin + count * self.every if count >= 1 else None
        start = moment.astimezone(self.zone) + timedelta(hours=3)
        backwards = (found.astimezone(UTC) for found in CronSim(self.fields, start, reverse=True))
        return next((at for at in backwards if at <= moment), None)


@lru_cache(maxsize=1024)
def read(text: str, zone: tzinfo = UTC) -> Schedule:
    """Parse an expression, or raise InputError if it is invalid or never fires. A prefix overrides `zone`."""
    rest = text.strip()
    for prefix in _PREFIXES:
        if rest.startswith(prefix):
            name, _, rest = rest.removeprefix(prefix).partition(" ")
            zone = time_zone(name)
            rest = rest.strip()
            break
    try:
        found = _schedule(rest, zone)
        first = next(iter(found.after(EPOCH)), None)
    except (CronSimError, ValueError, OverflowError) as error:
        raise InputError(f"cron expression {text!r}", str(error)) from error
    if first is None:
        raise InputError(f"cron expression {text!r}", "it matches no date")
    return found


def time_zone(name: str) -> ZoneInfo:
    try:
        return ZoneInfo(name)
    except (ZoneInfoNotFoundError, ValueError, OSError) as error:
        raise InputError(
            f"time zone {name!r}", "not in the time zone database", "Name one such as Europe/Berlin"
        ) from error


def _schedule(text: str, zone: tzinfo) -> Schedule:
    if text.startswith(_EVERY):
        seconds = int(parse_duration(text.removeprefix(_EVERY).strip()))
        if seconds < 1:
            raise ValueError("@every needs a duration of at least 1s")
        return Schedule("", zone, timedelta(seconds=seconds))
    if text.startswith("@"):
        if text not in _DESCRIPTORS:
            raise ValueError(f"unknown descriptor; use one of {', '.join(_DESCRIPTORS)} and @every <duration>")
        return Schedule(_DESCRIPTORS[text], zone)
    return Schedule(_fields(text), zone)


def _fields(text: str) -> str:
    """Validate the fields and translate them for cronsim, which accepts more than Kubernetes does."""
    fields = text.replace("?", "*").split()
    if len(fields) != 5:
        raise ValueError("it needs five fields: minute hour day month weekday")
    for position, part in enumerate(fields):
        for word in _PIECE.split(part):
            if not _WORD.fullmatch(word) or (word.isalpha() and position < 3):
                raise ValueError(f"{word or part!r} is not valid in that field")
    fields[4] = _OPEN_STEP.sub(r"\1-6/", fields[4])
    for part in re.split(r"[,-]", re.sub(r"/\d+", "", fields[4])):
        if part.isdecimal() and int(part) > 6:
            raise ValueError("weekdays are 0 (Sunday) to 6")
    return " ".join(fields)


def _multiples(moment: datetime, origin: datetime, every: timedelta) -> Iterator[datetime]:
    count = max((moment - origin) // every, 0)
    while True:
        count += 1
        yield (origin + count * every).astimezone(UTC)


@lru_cache(maxsize=4096)
def moment(text: str | None) -> datetime | None:
    """Parse a stored timestamp into UTC, no earlier than 1970. Return None if it is missing or invalid."""
    try:
        found = datetime.fromisoformat((text or "").replace("Z", "+00:00"))
        return None if found.tzinfo is None else max(found.astimezone(UTC), EPOCH)
    except ValueError, OverflowError:
        return None
