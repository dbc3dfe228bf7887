"""Show the progress of a long run on a terminal."""

import sys
from collections.abc import Callable, Iterable, Iterator, Sized
from contextlib import ExitStack, contextmanager
from itertools import count
from time import monotonic
from typing import Final

import click

DELAY_SECONDS: Final = 1.0
"""A shorter run shows nothing."""
_REDRAW_SECONDS: Final = 0.1


def is_shown() -> bool:
    """Whether a user is watching. A command in a pipe or with `-o json` shows no progress."""
    context = click.get_current_context(silent=True)
    is_json = context is not None and context.params.get("output") == "json"
    return not is_json and all(stream and stream.isatty() for stream in (sys.stdout, sys.stderr))


@contextmanager
def counting(label: str, total: int | None = None, unit: int = 1) -> Iterator[Callable[[int], None]]:
    """Yield a function that adds to a progress bar on standard error. Print nothing else meanwhile.

    The bar shows amounts and `total` divided by `unit`.
    """
    if not is_shown():
        yield lambda _: None
        return

    steps = count() if total is None else range(total // unit)
    bar = click.progressbar(steps, label=label, show_pos=True, width=0, file=sys.stderr)
    done = 0
    due = monotonic() + DELAY_SECONDS
    is_drawn = False

    def advance(amount: int) -> None:
        nonlocal done, due, is_drawn
        done += amount
        if monotonic() < due:
            return

        if not is_drawn:
            stack.enter_context(bar)
            stack.callback(lambda: bar.update(done // unit - bar.pos))
            is_drawn = True
        bar.update(done // unit - bar.pos)
        due = monotonic() + _REDRAW_SECONDS

    with ExitStack() as stack:
        yield advance


def tracked[T](label: str, items: Iterable[T]) -> Iterator[T]:
    """Yield the items, and count them in a progress bar."""
    with counting(label, len(items) if isinstance(items, Sized) else None) as advance:
        for item in items:
            yield item
            advance(1)
