"""Send a command's requests to Keystone, with the credentials of clouds.yaml or the OS_* variables."""

from collections.abc import Mapping
from typing import Final

from openstack.config.cloud_region import CloudRegion

from moorage.core.meta import JsonObject
from moorage.openstack.cloud_session import CloudSession, is_absolute, json_of
from moorage.openstack.clouds import ca_file
from moorage.openstack.identity.errors import InvalidResponse, Unreachable, error_of
from moorage.openstack.identity.paging import Listing, read_list
from moorage.openstack.microversions import VERSION_HEADERS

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
        headers = dict(VERSION_HEADERS if is_absolute(path) else ())
        response = self._send_with_token(method, path, params=query, json=body, headers=headers)

        request = f"{method} {path}"
        status = response.status_code
        decoded = json_of(response)
        if status >= 400:
            raise error_of(
                request, status, decoded, self._secrets_of(response), "it" if is_absolute(path) else "Keystone"
            )
        if status in (202, 204):
            return {}
        if status >= 300 or not isinstance(decoded, dict):
            raise InvalidResponse(request, f"the response ({status}) is not from the Identity API", status)
        return decoded

    def anonymous_status(self, path: str, headers: Mapping[str, str], body: JsonObject | None) -> int:
        """POST without a token and return the status.

        Returns 0 for an error that is not Keystone's own, such as that of a proxy.
        """
        response = self._send(
            "POST", path, json=body, headers=dict(headers), authenticated=False, timeout=_ANONYMOUS_TIMEOUT
        )
        status = response.status_code
        return status if error_of(path, status, json_of(response), ()).is_keystones else 0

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
        if response.status_code != 401 or not error_of("", 401, json_of(response), ()).is_keystones:
            return None
        return "insecure_debug" in response.text

    def identity_endpoints(self) -> list[str]:
        services = [item for item in self.access.service_catalog.catalog or () if item.get("type") == "identity"]
        return [str(endpoint.get("url")) for service in services for endpoint in service.get("endpoints", ())]

    def _unreachable(self, request: str, why: str) -> Unreachable:
        return Unreachable(request, why)
