"""When a role ends, after a history of edits."""

from datetime import timedelta, timezone

import pytest

from moorage.core.timestamps import format_timestamp, utc_now
from moorage.keystone.roles.expiry import Term, expiries_of

NOW = utc_now().replace(microsecond=0)
NO_ENTRY = ()
NO_LINE = (None,)


def day(number):
    return format_timestamp(NOW + timedelta(days=number))


def end_after(*history):
    """Each step is a day, and the lines of the entries that give the role then. Return the end, and if it has passed."""
    record = {}
    for number, lines in history:
        terms = [Term("role", line, "the role", "spec") for line in lines]
        expiries = expiries_of(terms, record, NOW + timedelta(days=number))
        record = expiries.record
    assert [term.key for term in expiries.dated] == [*record][: len(lines)]
    return (record["role"].at, "role" in expiries.ended) if record else None


CASES = {
    "no line": ([(0, NO_LINE)], None),
    "before its time": ([(0, [day(2)])], (day(2), False)),
    "at its time": ([(2, [day(2)])], (day(2), True)),
    "lost line": ([(0, [day(2)]), (100, NO_LINE)], (day(2), True)),
    "never": ([(0, [day(2)]), (3, ["never"]), (3, NO_LINE)], None),
    "extension after the end": ([(0, [day(2)]), (3, [day(9)])], (day(9), False)),
    "revert in time": ([(0, [day(9)]), (0, [day(2)]), (1, [day(9)])], (day(9), False)),
    "revert at the end": ([(0, [day(9)]), (0, [day(2)]), (1, [day(2)]), (2, [day(9)])], (day(2), True)),
    "other time after the end": ([(0, [day(9)]), (0, [day(2)]), (3, [day(8)])], (day(8), False)),
    "entry returns soon": ([(0, [day(2)]), (31, NO_ENTRY), (31, NO_LINE)], (day(2), True)),
    "entry returns late": ([(0, [day(2)]), (32, NO_ENTRY), (32, NO_LINE)], None),
    "earliest of several": ([(0, [day(9), "never", None, day(2)])], (day(2), False)),
}


@pytest.mark.parametrize(("history", "expected"), CASES.values(), ids=CASES)
def test_end(history, expected):
    assert end_after(*history) == expected


def test_time_in_another_zone_is_the_same_time():
    written = (NOW + timedelta(days=2, microseconds=5)).astimezone(timezone(timedelta(hours=-5))).isoformat()

    assert end_after((0, [written])) == (day(2), False)


def test_line_that_bypassed_admission_gives_nothing():
    _, has_passed = end_after((0, ["soon"]))

    assert has_passed
