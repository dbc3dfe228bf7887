"""Group concurrent operations into batches, for group commit and for shared reads."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence


class Batcher[T, R]:
    """Run one batch at a time. An item never joins a batch that started before it was submitted.

    Args:
        run: returns one result per item. If it raises, every item of the batch gets the exception.
    """

    def __init__(self, run: Callable[[list[T]], Awaitable[Sequence[R]]]) -> None:
        self._run = run
        self._pending: list[tuple[T, asyncio.Future[R]]] = []
        self._worker: asyncio.Task[None] | None = None

    def submit(self, item: T) -> asyncio.Future[R]:
        """Queue an item. Cancelling the future does not withdraw it."""
        result: asyncio.Future[R] = asyncio.get_running_loop().create_future()
        self._pending.append((item, result))
        if self._worker is None:
            self._worker = asyncio.create_task(self._work())
        return result

    async def drain(self) -> None:
        """Wait until every queued item has been processed."""
        if self._worker is not None:
            await asyncio.shield(self._worker)

    async def _work(self) -> None:
        try:
            while self._pending:
                batch = self._pending
                self._pending = []
                try:
                    results = await self._run([item for item, _ in batch])
                except Exception as error:  # noqa: BLE001  each waiter receives it
                    for _, future in batch:
                        if not future.done():
                            future.set_exception(error)
                else:
                    for (_, future), result in zip(batch, results, strict=True):
                        if not future.done():
                            future.set_result(result)
        finally:
            self._worker = None
