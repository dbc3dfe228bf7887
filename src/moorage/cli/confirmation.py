"""Ask before a change."""

import sys

import click

from moorage.core.errors import InputError, RefusedError


def confirm(question: str, fix: str = "Pass --yes or --dry-run") -> None:
    """Raise unless the user agrees."""
    if not (sys.stdin and sys.stdin.isatty()):
        raise InputError("--yes", "is required without a terminal, so nothing was changed", fix)

    try:
        click.confirm(f"\n{question}", abort=True, err=True)
    except click.Abort:
        raise RefusedError("not confirmed", "nothing was changed") from None
