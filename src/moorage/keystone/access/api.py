"""Send a command's requests to Keystone, with the credentials of clouds.yaml or the OS_* variables."""

from collections.abc import Mapping
from functools import partial
from typing import Final

from openstack.config.cloud_region import CloudRegion
from requests import Response

from moorage.core.meta import JsonObject
from moorage.openstack.clouds.cloud_session import CloudSession, is_absolute, json_of
from moorage.openstack.clouds.credentials import ca_file
from moorage.openstack.identity.errors import Unreachable
from moorage.openstack.identity.judging import (
    CONTROL_PATH,
    content_of,
    crash_of,
    is_keystone_working,
    is_own_error,
    may_hide_crash,
)
from moorage.openstack.identity.microversions import VERSION_HEADERS
from moorage.openstack.identity.paging import Listing, read_list

_ANONYMOUS_TIMEOUT: Final = 20
_UNKNOWN_PROTOCOL: Final = "/OS-FEDERATION/identity_providers/moorage-check/protocols/moorage-check/auth"


class Api(CloudSession):
    """Failed requests raise an IdentityError."""

    def __init__(self, region: CloudRegion) -> None:
        super().__init__(region)
        self.ca_file = ca_file(region)
        self.has_application_credential = "application_credential_secret" in region.auth

    def get(self, path: str, query: Mapping[str, str] | None = None) -> JsonObject:
        return self.call("GET", path, query=query)

    def read_list(self, path: str, collection: str, query: Mapping[str, str] | None = None) -> Listing:
        """Read as much of a list as Keystone returns."""
        return read_list(self.get, path, collection, query or {})

    def call(
        self, method: str, path: str, *, query: Mapping[str, str] | None = None, body: JsonObject | None = None
    ) -> JsonObject:
        if is_absolute(path):
            response = self._send_with_token(method, path, params=query, json=body, headers=dict(VERSION_HEADERS))
            return content_of(method, path, response.status_code, json_of(response), self._secrets_of(response), "it")

        send = partial(self._send_with_token, method, path, params=query, json=body)
        response = send()
        if _may_hide_crash(method, response):
            response = send()
        if _may_hide_crash(method, response):
            control = self._send_with_token("GET", CONTROL_PATH)
            if is_keystone_working(control.status_code, json_of(control)):
                raise crash_of(method, path, response.status_code)

        return content_of(method, path, response.status_code, json_of(response), self._secrets_of(response))

    def anonymous_status(self, path: str, headers: Mapping[str, str], body: JsonObject | None) -> int:
        """POST without a token and return the status.

        Returns 0 for an error that is not Keystone's own, such as that of a proxy.
        """
        response = self._send(
            "POST", path, json=body, headers=dict(headers), authenticated=False, timeout=_ANONYMOUS_TIMEOUT
        )
        status = response.status_code
        return status if is_own_error(status, json_of(response)) else 0

    def auth_methods(self) -> list[str] | None:
        """Return Keystone's `[auth] methods`, or None if the response does not list them.

        Keystone lists them when it refuses a protocol that is not among them.
        """
        response = self._send("GET", _UNKNOWN_PROTOCOL, authenticated=False, timeout=_ANONYMOUS_TIMEOUT)
        try:
            return list(json_of(response)["error"]["identity"]["methods"])
        except KeyError, TypeError:
            return None

    def shows_debug_details(self) -> bool | None:
        """Whether Keystone's refusals include debug details, or None if the response is not Keystone's own 401.

        Keystone names `insecure_debug` when it explains a refusal. The request names no account, so none can be locked.
        """
        response = self._send("GET", "/auth/projects", authenticated=False, timeout=_ANONYMOUS_TIMEOUT)
        if response.status_code != 401 or not is_own_error(401, json_of(response)):
            return None
        return "insecure_debug" in response.text

    def identity_endpoints(self) -> list[str]:
        services = [item for item in self.access.service_catalog.catalog or () if item.get("type") == "identity"]
        return [str(endpoint.get("url")) for service in services for endpoint in service.get("endpoints", ())]

    def _unreachable(self, request: str, why: str) -> Unreachable:
        return Unreachable(request, why)


def _may_hide_crash(method: str, response: Response) -> bool:
    return response.status_code >= 500 and may_hide_crash(method, response.status_code, json_of(response))
