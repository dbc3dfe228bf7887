"""Print tables, JSON and ages."""

import json
import os
import re
import shutil
import sys
import textwrap
from collections.abc import Iterable, Sequence
from datetime import UTC, datetime
from itertools import islice
from typing import Any, Protocol

import click

from moorage.cli.options import Output
from moorage.core.durations import format_age
from moorage.core.errors import InputError, RefusedError
from moorage.core.printable import printable

_MESSAGE_WIDTH = 40
_JSON_PIECES = 10_000


class StreamedTable:
    """A table that is printed in parts. A column widens when a later part needs it."""

    def __init__(self, header: tuple[str, ...]) -> None:
        self._unprinted = [header]
        self._widths = [0] * len(header)

    def print(self, rows: Sequence[tuple[str, ...]]) -> None:
        rows = [*self._unprinted, *rows]
        self._unprinted = []
        self._widths = [max([width, *(len(row[i]) for row in rows)]) for i, width in enumerate(self._widths)]

        lines = ("  ".join(cell.ljust(width) for cell, width in zip(row, self._widths, strict=True)) for row in rows)
        click.echo("".join(f"{printable(line).rstrip()}\n" for line in lines), nl=False)


def print_table(header: tuple[str, ...], rows: Sequence[tuple[str, ...]]) -> None:
    StreamedTable(header).print(rows)


def print_wrapped_table(header: tuple[str, ...], rows: Sequence[tuple[str, ...]], colours: Sequence[str]) -> None:
    """Print a table whose last column is a message.

    On a terminal, each row has its colour, and messages wrap at words. They go below the row if the column is narrow.
    If the row is still too wide, the column before the message goes below it too.
    """
    if not sys.stdout.isatty():
        print_table(header, rows)
        return

    rows = [tuple(map(printable, row)) for row in rows]
    widths = [max(len(row[i]) for row in [header, *rows]) for i in range(len(header) - 1)]
    start = sum(widths) + 2 * len(widths)
    columns = shutil.get_terminal_size().columns
    if start - 2 > columns:
        start -= widths.pop() + 2
        header = (*header[:-2], header[-1])
        rows = [(*row[:-2], ": ".join(filter(None, row[-2:]))) for row in rows]

    beside = columns - start >= _MESSAGE_WIDTH
    indent = " " * (start if beside else 2)

    for (*cells, message), colour in zip([header, *rows], ["", *colours], strict=True):
        lead = "  ".join(cell.ljust(width) for cell, width in zip(cells, widths, strict=True))
        lines = textwrap.wrap(message, max(1, columns - len(indent)), break_long_words=False, break_on_hyphens=False)
        first = f"  {lines.pop(0)}" if beside and lines else ""
        lead = lead if first else lead.rstrip()
        click.echo(_coloured(lead, colour) + first)
        for line in lines if colour else ():
            click.echo(indent + line)


def print_wrapped(lead: str, text: str, *, indent: str, colour: str = "") -> None:
    """Print a line. On a terminal, `lead` has the colour, and `text` wraps at words onto indented lines."""
    if not sys.stdout.isatty():
        click.echo(printable(lead + text).rstrip())
        return

    lead = printable(lead)
    columns = shutil.get_terminal_size().columns
    wrapped = textwrap.fill(
        lead + printable(text), columns, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False
    )
    click.echo(_coloured(wrapped[: len(lead)], colour) + wrapped[len(lead) :])


def _coloured(text: str, colour: str) -> str:
    plain = bool(os.environ.get("NO_COLOR")) or os.environ.get("TERM") == "dumb"
    return click.style(text, fg=colour) if colour and not plain else text


def print_error(what: str, why: str = "", fix: str = "") -> None:
    """Print the cause, and the fix below it. On a terminal, a long cause starts below its subject, and lines wrap."""
    width = _error_width()
    cause = f"error: {what}: {why}" if why else f"error: {what}"
    if why and len(cause) > width:
        cause = f"error: {what}:\n  {why}"

    for line in (*cause.split("\n"), *fix.splitlines()):
        sys.stderr.write(f"{_wrapped(line, width)}\n")


def _error_width() -> int:
    if not sys.stderr.isatty():
        return sys.maxsize
    return os.get_terminal_size(sys.stderr.fileno()).columns or 80


def print_prose(text: str, indent: str = "  ") -> None:
    """Print text. On a terminal, wrap each line between words."""
    width = shutil.get_terminal_size().columns if sys.stdout.isatty() else sys.maxsize
    for line in text.split("\n"):
        click.echo(_wrapped(line, width, indent))


def _wrapped(line: str, width: int, indent: str = "  ") -> str:
    """Keep each `command` on one line, so that it can be pasted."""
    rows: list[str] = []
    for word in re.findall(r"\s*(?:`[^`]*`|\S)+", line.rstrip()):
        if rows and len(rows[-1]) + len(word) <= width:
            rows[-1] += word
        else:
            rows.append(indent + word.lstrip() if rows else word)

    return "\n".join(rows)


def print_stderr(line: str) -> None:
    """Print a line on standard error, with its control characters made harmless."""
    click.echo(printable(line), err=True)


def print_note(text: str) -> None:
    print_stderr(f"note: {text}")


def print_warning(text: str) -> None:
    print_stderr(f"warning: {text}")


def confirm(question: str, fix: str = "Pass --yes or --dry-run") -> None:
    """Raise unless the user agrees."""
    if not (sys.stdin and sys.stdin.isatty()):
        raise InputError("--yes", "is required without a terminal, so nothing was changed", fix)

    try:
        click.confirm(f"\n{question}", abort=True, err=True)
    except click.Abort:
        raise RefusedError("not confirmed", "nothing was changed") from None


def print_remaining_access(lines: Iterable[str]) -> None:
    """Call this last, so that nobody takes a removal of access for done."""
    for line in filter(None, lines):
        print_stderr(line)


def print_json(value: Any, *, one_line: bool = False, ascii_only: bool = False) -> None:
    """Print a value as JSON.

    `ascii_only` keeps names from a cloud, directory or provider from controlling the terminal.
    """
    # In parts, because all pieces of a long list would take several times the memory of the list.
    pieces = json.JSONEncoder(ensure_ascii=ascii_only, indent=None if one_line else 2).iterencode(value)
    while part := "".join(islice(pieces, _JSON_PIECES)):
        click.echo(part, nl=False)
    click.echo()


class Printable(Protocol):
    def to_wire(self) -> object: ...

    def to_text(self) -> str: ...


def print_report(report: Printable, output: Output) -> None:
    if output is Output.json:
        print_json(report.to_wire(), ascii_only=True)
    else:
        click.echo(report.to_text())


def age(since: str) -> str:
    """Format the time since an RFC 3339 timestamp as kubectl does."""
    if not since:
        return ""
    return format_age((datetime.now(UTC) - datetime.fromisoformat(since)).total_seconds())


def counted(number: int, noun: str) -> str:
    return f"{number} {noun}{'' if number == 1 else 's'}"


def check_summary(objects: int, errors: int, warnings: int) -> str:
    return f"{counted(objects, 'object')} checked: {counted(errors, 'error')}, {counted(warnings, 'warning')}"
