"""DELETE of a collection: every selected object, one by one."""

from moorage.apiserver import responses
from moorage.apiserver.api import Api
from moorage.apiserver.errors import StatusError
from moorage.apiserver.handlers.delete import delete_object
from moorage.apiserver.options import delete_options
from moorage.apiserver.request import Request, Response
from moorage.apiserver.resource_info import ServedType
from moorage.apiserver.selection import selection


async def delete_collection(api: Api, request: Request, served: ServedType) -> Response:
    """Delete the selected objects and list them. Objects that are already gone are skipped."""
    options = delete_options(request)
    chosen = selection(api.registry, served, request)
    entries = [
        entry for entry in api.watch_cache.collections[served.storage].select(chosen.namespace) if chosen.matches(entry)
    ]
    listed_at = str(api.watch_cache.revision)
    for entry in entries:
        try:
            await delete_object(api, request, served, entry.key, options)
        except StatusError as error:
            if error.code != 404:
                raise
    return await responses.many(api, request, served, entries, {"resourceVersion": listed_at})
