"""A stub cloud with the reads by ID that only `apply --state` makes."""

from dataclasses import dataclass

from aiohttp import web
from tests.keystone.external.stub_cloud import StubCloud


@dataclass
class CloudWithServices(StubCloud):
    def routes(self):
        return [
            *super().routes(),
            web.get("/v3/{kind:group|role|project}s/{id}", self._get_by_id),
        ]

    async def _get_by_id(self, request):
        kind = request.match_info["kind"]
        return web.json_response({kind: getattr(self.federated, f"{kind}s")[request.match_info["id"]]})
