"""A stub cloud with services, and the reads by ID that only `apply --state` makes."""

import uuid
from dataclasses import dataclass

from aiohttp import web
from tests.keystone.external.stub_cloud import StubCloud


@dataclass
class CloudWithServices(StubCloud):
    def routes(self):
        return [
            *super().routes(),
            web.post("/v3/services", self._store_service),
            web.patch("/v3/services/{id}", self._store_service),
            web.delete("/v3/services/{id}", self._delete_service),
            web.get("/v3/{kind:group|role|project}s/{id}", self._get_by_id),
        ]

    async def _store_service(self, request):
        id = request.match_info.get("id") or uuid.uuid4().hex
        self.services[id] = self.services.get(id, {"id": id}) | (await request.json())["service"]
        return web.json_response({"service": self.services[id]})

    async def _delete_service(self, request):
        del self.services[request.match_info["id"]]
        return web.Response(status=204)

    async def _get_by_id(self, request):
        kind = request.match_info["kind"]
        return web.json_response({kind: getattr(self.federated, f"{kind}s")[request.match_info["id"]]})
