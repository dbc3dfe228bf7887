"""Send the controllers' requests with the credentials, CAs and proxy of clouds.yaml."""

from keystoneauth1 import exceptions
from openstack.config.cloud_region import CloudRegion

from moorage.app.plan.transport import Reader
from moorage.core import json as wire
from moorage.core.meta import JsonObject
from moorage.http.client import Call
from moorage.http.endpoint import Response
from moorage.http.errors import ConnectError
from moorage.keystone.access.api import Api
from moorage.openstack.clouds.cloud_errors import cause_of


class Cloud(Reader):
    def __init__(self, region: CloudRegion) -> None:
        self.api = Api(region)
        self._session = region.get_session()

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

    def send_anonymously(self, base: str, call: Call, timeout: float) -> Response:
        body = wire.loads(call.body) if call.body else None
        options: JsonObject = {"json": body, "headers": dict(call.headers), "timeout": timeout}
        url = (self.url if body else base) + call.target
        try:
            response = self._session.request(
                url, call.method, authenticated=False, redirect=False, raise_exc=False, **options
            )
        except exceptions.ConnectionError as error:
            raise ConnectError(cause_of(error)) from None

        self._session.session.cookies.clear()  # each check of a login path would add one
        headers = {name.lower(): value for name, value in response.headers.items()}
        return Response(response.status_code, headers, response.content)
