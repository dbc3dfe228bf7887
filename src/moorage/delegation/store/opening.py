"""Open the configured store and check its format."""

from contextlib import AsyncExitStack
from typing import Final

from moorage.core.errors import InputError, StorageError, TransportError
from moorage.delegation.config import StorageOptions
from moorage.delegation.errors import Unavailable

from .base import Store, Transaction
from .etcd import EtcdStore
from .sqlite import SqliteStore

FORMAT: Final = 1
FORMAT_KEY: Final = "meta/format"
RESTORING: Final = b"restoring"
"""The value of `FORMAT_KEY` until a restore has finished."""
RESTORED_AT_KEY: Final = "meta/restored_at"
LIMITED_GRANTS_RESTORED_AT_KEY: Final = "meta/limited_grants_restored_at"
"""The same time, which only releases that know limited grants write."""


async def open_store(options: StorageOptions, *, create: bool = False) -> Store:
    """Open an initialized store. With `create`, initialize a missing or empty one; existing data is never changed."""
    store = await connect(options, create=create)
    async with AsyncExitStack() as on_failure:
        on_failure.push_async_callback(store.close)
        try:
            await _check_format(store, location(options), create=create)
        except Unavailable as error:
            raise explain(options, error) from None
        on_failure.pop_all()
    return store


async def connect(options: StorageOptions, *, create: bool = False) -> Store:
    """Open the backend without looking at its content."""
    if options.backend == "etcd":
        return EtcdStore(options)
    return await SqliteStore.open(options.path, create=create)


def location(options: StorageOptions) -> str:
    return f"etcd prefix {options.prefix}" if options.backend == "etcd" else str(options.path)


def explain(options: StorageOptions, error: Unavailable) -> TransportError | StorageError:
    """Give an operator the detail that API callers do not get."""
    if options.backend == "etcd":
        return TransportError("storage.endpoints", error.detail, "Check the URLs, the certificates and etcd's health")
    return StorageError(str(options.path), error.detail, "Check its permissions and the free space")


async def _check_format(store: Store, where: str, *, create: bool) -> None:
    if not await store.scan("", limit=1):
        if not create:
            raise InputError(
                where,
                "is not initialized",
                "Check [storage], or run `moorage delegation init` or `moorage delegation restore`",
            )
        await store.commit(Transaction({FORMAT_KEY: 0}, {FORMAT_KEY: b"%d" % FORMAT}))
    [entry] = await store.get(FORMAT_KEY)
    found = entry.value[:16] if entry else b""
    if found == RESTORING:
        raise StorageError(
            where, "contains an unfinished restore", "Wait for it, or delete it and run `moorage delegation restore`"
        )
    if not found.isdigit() or int(found) < 1:
        raise StorageError(
            where,
            f"has data but no valid {FORMAT_KEY}, so it is damaged or belongs to another program",
            "Check [storage], or run `moorage delegation restore` into an empty store",
        )
    if int(found) > FORMAT:
        raise InputError(where, f"has format {int(found)}, but this release reads format {FORMAT}", "Upgrade Moorage")
