"""Run a command on many objects, and end it with an error that lists those that remain."""

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

from moorage.core.errors import ExternalError, InputError, MoorageError, RefusedError
from moorage.core.printable import printable

from .batch import Batch
from .progress import tracked


def _unchanged(error: Exception) -> Exception:
    return error


@contextmanager
def bulk(
    problem: str,
    *,
    progress: str = "",
    foreign: tuple[type[Exception], ...] = (),
    translate: Callable[[Exception], Exception] = _unchanged,
) -> Iterator[Batch]:
    """Yield a batch, and then raise an error if any object remains. It has the exit status of the first failure.

    Args:
        problem: follows the count, as in "2 of 30 grants were not revoked".
        progress: the label of a progress bar. A command that prints a line per object needs none.
        foreign: a library's errors that concern one object.
        translate: turns those into ours.
    """
    track = partial(tracked, progress) if progress else iter
    batch = Batch((MoorageError, *foreign), lambda error: str(translate(error)), track)

    def summary() -> str:
        return f"{len(batch.remaining)} of {batch.total} {problem}"

    def details() -> str:
        return "\n".join(f"  {printable(line)}" for line in batch.lines())

    try:
        yield batch
    except BaseException:  # such as Ctrl-C
        if batch.remaining and batch.total > 1:
            sys.stderr.write(f"\n{summary()}\n{details()}\n")
        raise

    if batch.first_error is None:
        return
    if batch.total == 1 and isinstance(batch.first_error, MoorageError):  # it already names its subject and its fix
        raise batch.first_error
    raise _kind_of(translate(batch.first_error))(summary(), "", details())


def _kind_of(error: Exception) -> type[MoorageError]:
    return next((kind for kind in (InputError, RefusedError) if isinstance(error, kind)), ExternalError)
