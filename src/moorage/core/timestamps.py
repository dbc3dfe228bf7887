"""Timestamps as Kubernetes writes them."""

from datetime import UTC, datetime


def format_timestamp(moment: datetime) -> str:
    """Format an aware time as RFC 3339 in UTC, with whole seconds."""
    return moment.astimezone(UTC).isoformat(timespec="seconds").removesuffix("+00:00") + "Z"


def utc_now() -> datetime:
    return datetime.now(UTC)
