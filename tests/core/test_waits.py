"""Parsing of the Retry-After header."""

from datetime import UTC, datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorage.core.backoff import parse_retry_after

NOW = datetime(2026, 11, 30, 12, 0, tzinfo=UTC)


@pytest.mark.parametrize(
    ("header", "seconds"),
    [
        (None, None), ("", None), ("soon", None), ("-1", None), ("²", None), ("٣", 3.0), ("7", 7.0), ("0\x1f", 0.0), ("9" * 400, 86400.0), ("86401", 86400.0),
        ("Mon, 30 Nov 2026 12:00:30 GMT", 30.0), ("Mon, 30 Nov 2026 11:00:00 GMT", 0.0), ("Fri, 31 Dec 9999 23:59:59 GMT", 86400.0),
        ("30 Nov 99999999999999 20:00:00 GMT", None),
    ],
)  # fmt: skip
def test_delay_is_at_most_a_day(header: str | None, seconds: float | None) -> None:
    assert parse_retry_after(header, NOW) == seconds


@given(st.text(max_size=60))
def test_arbitrary_header_gives_a_bounded_delay(header: str) -> None:
    assert 0.0 <= (parse_retry_after(header, NOW) or 0.0) <= 86400.0
