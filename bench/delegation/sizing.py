"""Extrapolate the delegation service's measured costs to an example cloud."""

import gzip
from collections.abc import Sequence
from pathlib import Path

from bench.harness.table import Row, format_number

GRANTS, ACTIVE, PER_HOUR, VALIDATIONS, RETENTION_DAYS = 100_000, 1_000, 5, 10, 90
PREFIX = "sizing: "
EXAMPLE = (
    f"Take a cloud with {GRANTS:,} grants, of which {ACTIVE:,} are in use at any time. Each of those is redeemed\n"
    f"{PER_HOUR} times per hour, and the facade validates each token {VALIDATIONS} times. The last column scales linearly."
)
_PER_DAY = ACTIVE * PER_HOUR * 24


def keystone_load(redemption: float, validation: float) -> list[Row]:
    """The arguments are Keystone reads per request when none are shared, which is the worst case."""
    per_second = _PER_DAY / 86_400
    return [
        _row("Keystone reads for redemptions", f"{redemption:g} each", per_second * redemption, "per second"),
        _row(
            "Keystone reads for validations; none with offline validation",
            f"{validation:g} each",
            per_second * VALIDATIONS * validation,
            "per second",
        ),
    ]


def audit_log(directory: Path) -> list[Row]:
    lines = [line for path in sorted(directory.glob("*.jsonl")) for line in path.read_bytes().splitlines(keepends=True)]
    events = [line for line in lines if b"service_grant.redeem" in line]
    plain, compressed = (len(data) / len(events) for data in (b"".join(events), gzip.compress(b"".join(events), 6)))
    kept = _PER_DAY * (2 * plain + RETENTION_DAYS * compressed)  # a day's file is compressed after the next has begun
    return [
        _row("Audit log, compressed", f"{compressed:.0f} bytes per token", _PER_DAY * 365 * compressed / 1e9, "GB per year"),
        _row(f"Audit volume with a retention of {RETENTION_DAYS} days", f"{plain:.0f} bytes per token until compressed", kept / 1e9, "GB"),
    ]  # fmt: skip


def store(database: Path, grants: int) -> Row:
    each = database.stat().st_size / grants
    return _row("SQLite store", f"{each:.0f} bytes per grant", each * GRANTS / 1e6, "MB")


def _row(label: str, measured: str, example: float, unit: str) -> Row:
    return Row(PREFIX + label, measured, "-", f"{format_number(example)} {unit}", "-", None)


def table(rows: Sequence[Row]) -> str:
    lines = [f"| {row.label.removeprefix(PREFIX)} | {row.ours} | {row.result} |" for row in rows]
    return "\n".join(["| Resource | Measured | In this example |", "| --- | --- | --- |", *lines])
