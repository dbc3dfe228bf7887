"""The clock used by the node's controllers."""

from datetime import UTC, datetime


def now() -> datetime:
    return datetime.now(UTC)


def parse(text: str) -> datetime:
    """Parse an RFC 3339 timestamp. Raises ValueError."""
    return datetime.fromisoformat(text)


def age(text: str, at: datetime) -> float:
    """Return the seconds from a timestamp to `at`, or 0 if it is empty."""
    return (at - parse(text)).total_seconds() if text else 0.0
