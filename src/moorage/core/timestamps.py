"""Timestamps as Kubernetes writes them."""

from datetime import UTC, datetime


def format_timestamp(moment: datetime) -> str:
    """Format an aware time as RFC 3339 in UTC, with whole seconds."""
    return moment.astimezone(UTC).isoformat(timespec="seconds").removesuffix("+00:00") + "Z"


def utc_now() -> datetime:
    return datetime.now(UTC)


def age(text: str, at: datetime) -> float:
    """Return the seconds from a timestamp to `at`, or 0 if it is empty."""
    return (at - datetime.fromisoformat(text)).total_seconds() if text else 0.0
