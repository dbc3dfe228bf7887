"""Start background tasks so that none fails silently.

A failure is logged when it happens. `supervise` then restarts the work. After `spawn`, the owner of the task either
awaits it, which makes the failure fatal, or starts it again when it is next needed.
"""

import asyncio
import random
import time
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, Final

import structlog

from moorage.core.backoff import Backoff
from moorage.core.errors import MoorageError

_RESTART: Final = Backoff(base=0.1, cap=30.0)
_log = structlog.get_logger(__name__)


def supervise[T](work: Callable[[], Awaitable[T]], name: str) -> asyncio.Task[T]:
    """Start a task that repeats `work` after each failure."""
    return spawn(restarting(work), name)


def spawn[T](work: Coroutine[Any, Any, T], name: str) -> asyncio.Task[T]:
    """Start a task that runs `work` once."""
    task = asyncio.create_task(work, name=name)
    task.add_done_callback(_log_outcome)
    return task


async def restarting[T](work: Callable[[], Awaitable[T]]) -> T:
    """Repeat `work` with backoff until it returns or this task is cancelled."""
    task = asyncio.current_task()
    failures = 0
    assert task is not None
    while True:
        began = time.monotonic()
        try:
            return await work()
        except (Exception, asyncio.CancelledError) as error:  # awaiting a cancelled future also raises the latter
            if task.cancelling():
                raise
            failures = failures + 1 if time.monotonic() - began < _RESTART.cap else 1
            delay = _RESTART.delay(failures - 1, random.random())  # noqa: S311
            log_failure(task.get_name(), error, retry_in=round(delay, 1))
        await asyncio.sleep(delay)


def log_failure(name: str, error: BaseException, **details: object) -> None:
    """Log a failure of background work. An unexpected error gets a traceback."""
    traceback = None if isinstance(error, MoorageError) else error
    _log.error("background task failed", task=name, error=str(error) or repr(error), exc_info=traceback, **details)


def _log_outcome(task: asyncio.Task[Any]) -> None:
    if not task.cancelled() and (error := task.exception()) is not None:
        log_failure(task.get_name(), error)
