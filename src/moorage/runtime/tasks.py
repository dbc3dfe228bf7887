"""Tasks that never outlive their caller. Each is cancelled once and awaited, so it must not swallow cancellation."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Awaitable, Coroutine
from typing import Any

import structlog

from moorage.process.supervision import spawn

_log = structlog.get_logger("moorage.operator")


@contextlib.asynccontextmanager
async def background[T](
    work: Coroutine[Any, Any, T], name: str, *, endless: bool = True
) -> AsyncIterator[asyncio.Task[T]]:
    """Run a task for the duration of a block. An `endless` task that returns is logged as a bug.

    Either wrap `work` in `restarting`, or await the task so that its failure ends the block.
    """
    task = spawn(work, name)
    if endless:
        task.add_done_callback(_ended)
    try:
        yield task
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)


def _ended(task: asyncio.Task[Any]) -> None:
    if not task.cancelled() and task.exception() is None:
        _log.error("a background task ended", task=task.get_name())


async def first_of(*works: Awaitable[Any]) -> None:
    """Wait for the first to finish, cancel the others, and raise its exception if it failed."""
    tasks = [asyncio.ensure_future(work) for work in works]
    try:
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for task in tasks:
            if not task.done():
                task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
    for task in tasks:
        if not task.cancelled() and (error := task.exception()) is not None:
            raise error
