"""The fixed time of the admission reviews in these tests."""

from datetime import UTC, datetime

NOW = datetime(2026, 11, 30, tzinfo=UTC)
