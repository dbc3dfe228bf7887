"""Import the controllers quickly."""

import gc
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def long_imports() -> Iterator[None]:
    """Keep the garbage collector from examining modules, which are never freed. That would take 7% of a short plan."""
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()
        gc.enable()
