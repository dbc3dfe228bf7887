"""Show the progress of a long run on a terminal."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator, Sized
from time import monotonic
from typing import Final, TypeVar

import click

T = TypeVar("T")

DELAY_SECONDS: Final = 1.0
"""A shorter run shows nothing."""
_REDRAW_SECONDS: Final = 0.1


def is_shown() -> bool:
    """Whether a user is watching. A command in a pipe or with `-o json` shows no progress."""
    context = click.get_current_context(silent=True)
    is_json = context is not None and context.params.get("output") == "json"
    return not is_json and all(stream and stream.isatty() for stream in (sys.stdout, sys.stderr))


def tracked(label: str, items: Iterable[T]) -> Iterator[T]:
    """Yield the items, with a progress bar on standard error. Print nothing else meanwhile."""
    if not is_shown():
        yield from items
        return

    rest = iter(items)
    due = monotonic() + DELAY_SECONDS
    done = 0
    for item in rest:
        yield item
        done += 1
        if monotonic() >= due:
            break
    else:
        return

    # The bar only counts. Given a generator, it shows no total.
    counted: Iterable[object] = range(len(items)) if isinstance(items, Sized) else (item for item in rest)
    with click.progressbar(counted, label=label, show_pos=True, width=0, file=sys.stderr) as bar:
        for item in rest:
            if monotonic() >= due:
                bar.update(done - bar.pos)
                due = monotonic() + _REDRAW_SECONDS
            yield item
            done += 1
        bar.update(done - bar.pos)
