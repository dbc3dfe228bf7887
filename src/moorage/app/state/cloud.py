"""Send the controllers' requests with the credentials, CAs and proxy of clouds.yaml."""

from __future__ import annotations

from collections.abc import Callable

from keystoneauth1 import exceptions
from openstack.config.cloud_region import CloudRegion

from moorage.app.plan.transport import Query, Reader, Transport
from moorage.core import json as wire
from moorage.core.meta import JsonObject
from moorage.http.client import Call
from moorage.http.endpoint import Response
from moorage.http.errors import ConnectError
from moorage.keystone.audit.api import Api
from moorage.openstack.cloud_errors import cause_of


class Cloud(Reader):
    def __init__(self, region: CloudRegion) -> None:
        self.api = Api(region)
        self.session = region.get_session()

        token = self.api.access._data["token"]
        super().__init__(self.api.url, token, self.api.get)

    def lists(self, url: str) -> bool:
        """Whether this URL, which ends in /v3, is an identity endpoint of the catalog."""
        listed: list[str] = []
        if self.api.access.has_service_catalog():
            for interface in ("public", "internal", "admin"):
                urls = self.api.access.service_catalog.get_urls(service_type="identity", interface=interface)
                listed += filter(None, urls)

        return url in (f"{item.rstrip('/').removesuffix('/v3')}/v3" for item in listed)


class Writing(Transport):
    """`before_write` is called before each write, which it may stop by raising."""

    def __init__(self, cloud: Cloud, before_write: Callable[[], None]) -> None:
        super().__init__(cloud.token)
        self._cloud = cloud
        self._before_write = before_write

    def get(self, path: str, query: Query) -> JsonObject:
        return self._cloud.read(path, query)

    def write(self, method: str, path: str, body: JsonObject) -> JsonObject:
        self._before_write()
        self._cloud.forget_reads()
        return self._cloud.api.call(method, path, body=body or None)

    def send_anonymously(self, base: str, call: Call, timeout: float) -> Response:
        body = wire.loads(call.body) if call.body else None
        options: JsonObject = {"json": body, "headers": dict(call.headers), "timeout": timeout}
        url = (self._cloud.url if body else base) + call.target
        try:
            response = self._cloud.session.request(
                url, call.method, authenticated=False, redirect=False, raise_exc=False, **options
            )
        except exceptions.ConnectionError as error:
            raise ConnectError(cause_of(error)) from None

        self._cloud.session.session.cookies.clear()  # each check of a login path would add one
        headers = {name.lower(): value for name, value in response.headers.items()}
        return Response(response.status_code, headers, response.content)
