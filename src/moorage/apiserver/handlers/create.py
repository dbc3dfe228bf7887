"""POST to a collection: create an object."""

from moorage.apiserver import responses, strategy
from moorage.apiserver.api import Api
from moorage.apiserver.codec import decode, negotiate
from moorage.apiserver.options import check_write_options
from moorage.apiserver.registry import key_of_target
from moorage.apiserver.request import Request, Response
from moorage.apiserver.resource_info import ServedType
from moorage.apiserver.shape_cache import Shape
from moorage.apiserver.write import Edit, create_object
from moorage.core.meta import JsonObject


async def create(api: Api, request: Request, served: ServedType) -> Response:
    negotiate(request.headers, request.query)
    check_write_options(request)
    obj, shape = await api.offload.run(len(request.body), lambda: _read(api, request, served))

    key = key_of_target(served, request.target)
    written = await create_object(api, Edit(served, key, request, lambda _: obj, shape=shape))
    return await responses.one(api, request, served, written.entry, 201)


def _read(api: Api, request: Request, served: ServedType) -> tuple[JsonObject, Shape | None]:
    """Decode the body. Also return its shape if it needs no pruning or defaulting."""
    media = request.headers.get("content-type", "")
    kind = served.resource.kind
    obj, repeated = decode(request.body, media, kind, binary=not served.custom)
    shape = None if repeated else api.created.whole(api.registry, served, request, obj)
    if shape is None:
        obj = strategy.decode_object(api.registry, served, request, (obj, repeated))
    return obj, shape
