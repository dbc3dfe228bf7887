"""GET of one object or a collection: paging, consistent continuation, resourceVersion rules."""

from bisect import bisect_left

from moorage.apiserver import responses
from moorage.apiserver.api import Api
from moorage.apiserver.codec import negotiate
from moorage.apiserver.errors import StatusError, not_found, rv_too_large
from moorage.apiserver.options import ListOptions, encode_continue_token, list_options, read_version
from moorage.apiserver.registry import key_of_target
from moorage.apiserver.request import Request, Response
from moorage.apiserver.resource_info import ServedType
from moorage.apiserver.selection import Selection, selection
from moorage.apiserver.storage.watch_cache import Entry
from moorage.core.meta import JsonObject


async def get(api: Api, request: Request, served: ServedType) -> Response:
    """Return an object. Raises 404, or 504 for a resourceVersion ahead of the server."""
    negotiate(request.headers, request.query)
    version = read_version(request.query.get("resourceVersion", ""))
    if version > api.watch_cache.revision:
        raise rv_too_large(version, api.watch_cache.revision)
    entry = api.watch_cache.get(served.storage, str(key_of_target(served, request.target)))
    if entry is None:
        raise not_found(served.resource, request.target.name)
    return await responses.one(api, request, served, entry)


async def list_objects(api: Api, request: Request, served: ServedType) -> Response:
    """The selected objects, at one revision.

    Raises:
        StatusError: 400, 410 (revision no longer kept), 422, 504 (revision ahead of the server).
    """
    options = list_options(request)
    chosen = selection(api.registry, served, request)
    if options.version > api.watch_cache.revision:
        raise rv_too_large(options.version, api.watch_cache.revision)
    version = _pinned(options) or api.watch_cache.revision
    if options.start and version < api.watch_cache.store.compacted:
        raise _token_expired(options.start)
    if version < api.watch_cache.revision and _pinned(options):
        entries = await api.watch_cache.at(served.storage, chosen.namespace, version)
    else:
        entries = list(api.watch_cache.collections[served.storage].select(chosen.namespace))
    page, meta = _page(entries, options, chosen, version)
    return await responses.many(api, request, served, page, meta)


def _pinned(options: ListOptions) -> int:
    """Return the exact revision requested, or 0 for the latest."""
    if options.start or options.match == "Exact":
        return options.version
    legacy = options.limit > 0 and options.version > 0 and not options.match
    return options.version if legacy else 0


def _page(
    entries: list[Entry], options: ListOptions, chosen: Selection, version: int
) -> tuple[list[Entry], JsonObject]:
    meta: JsonObject = {"resourceVersion": str(version)}
    if options.start:
        entries = entries[bisect_left(entries, options.start, key=lambda entry: entry.key) :]
    if options.limit <= 0:
        return ([*entries] if chosen.everything else [e for e in entries if chosen.matches(e)]), meta
    page: list[Entry] = []
    for at, entry in enumerate(entries):
        if not chosen.matches(entry):
            continue
        if len(page) == options.limit:
            meta["continue"] = encode_continue_token(version, entry.key)
            if chosen.everything:
                meta["remainingItemCount"] = len(entries) - at
            break
        page.append(entry)
    return page, meta


def _token_expired(start: str) -> StatusError:
    """410 for an expired continue token, with a new token that continues at the latest revision."""
    return StatusError(
        410,
        "Expired",
        "The provided continue parameter is too old to display a consistent list result. You can start a new list "
        "without the continue parameter, or use the continue token in this response to retrieve the remainder of the "
        "results. Continuing with the provided token results in an inconsistent list - objects that were created, "
        "modified, or deleted between the time the first chunk was returned and now may show up in the list.",
        metadata={"continue": encode_continue_token(-1, start)},
    )
