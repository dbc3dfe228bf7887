"""The work loop shared by the API server's internal controllers."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable

import structlog

from moorage.apiserver.errors import StatusError
from moorage.apiserver.storage.watch_cache import Stale
from moorage.process.supervision import log_failure

log = structlog.get_logger(__name__)


async def run_worker(
    queue: asyncio.Queue[str], reconcile: Callable[[str], Awaitable[None]], what: str, again: float
) -> None:
    """Reconcile queued keys until cancelled. Conflicts retry at once, and other failures after `again` seconds."""
    while True:
        key = await queue.get()
        try:
            await reconcile(key)
        except Stale:
            queue.put_nowait(key)
        except StatusError as error:
            log.warning("not_settled", what=what, key=key, why=error.message)
            asyncio.get_running_loop().call_later(again, queue.put_nowait, key)
        except Exception as error:  # noqa: BLE001  one object must not delay the others
            log_failure(what, error, key=key, retry_in=again)
            asyncio.get_running_loop().call_later(again, queue.put_nowait, key)


async def together(writes: Iterable[Awaitable[object]]) -> None:
    """Run writes concurrently, so that they share one fsync. The first failure is raised after all have finished."""
    for ended in await asyncio.gather(*writes, return_exceptions=True):
        if isinstance(ended, BaseException):
            raise ended
