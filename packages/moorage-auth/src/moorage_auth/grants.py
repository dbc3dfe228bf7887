"""The grant API, as a service uses it for its own grants."""

from __future__ import annotations

import uuid
from collections.abc import Sequence
from urllib.parse import quote

from keystoneauth1 import exceptions
from keystoneauth1.session import Session

from .exceptions import Unavailable
from .plugins.credentials import Credentials, SvidRequests
from .reference import GrantReference
from .transport import Json, error_code

_GRANTS = "/v4/service-grants"
_REFUSALS: dict[int, type[exceptions.HttpError]] = {
    400: exceptions.BadRequest,
    401: exceptions.Unauthorized,
    403: exceptions.Forbidden,
    404: exceptions.NotFound,
    429: exceptions.Forbidden,  # a full quota
}


class GrantClient:
    """Raises keystoneauth1's HTTP errors for the service's own refusals, and Unavailable for any other failure."""

    def __init__(self, url: str, credentials: Credentials, session: Session | None = None) -> None:
        self._endpoint = credentials.endpoint(url, "delegation_url")
        self._credentials = credentials
        # `session` supplies only the timeout and the default CA certificates.
        self._session = session or Session()

    def client_id(self) -> str:
        """The ID of the client that is registered for this service's SVID."""
        return self._text(self._request("GET", "/v4/self", 200), "client", "client_id")

    def create(
        self, user_token: str, project_id: str, *, roles: Sequence[str] = (), description: str | None = None
    ) -> GrantReference:
        """Create a grant from the token's user to this service. Without `roles`, it gets all that it may hold."""
        reference, _ = self.create_and_show(user_token, project_id, roles=roles, description=description)
        return reference

    def create_and_show(
        self, user_token: str, project_id: str, *, roles: Sequence[str] = (), description: str | None = None
    ) -> tuple[GrantReference, Json]:
        """Like `create`, but also return the grant as the API shows it."""
        grant: Json = {"grantee_client_id": self.client_id(), "project_id": project_id, "description": description}
        if roles:
            grant["roles"] = [{"name": name} for name in roles]
        body = self._request("POST", _GRANTS, 201, user_token, {"service_grant": grant})

        grant_id = self._text(body, "service_grant", "id")
        domain_id = self._text(body, "service_grant", "domain_id")
        return GrantReference(grant_id, domain_id), body["service_grant"]

    def show(self, grant_id: str) -> Json | None:
        """The grant, or None if this service holds no such grant."""
        try:
            body = self._request("GET", f"{_GRANTS}/{quote(grant_id, safe='')}", 200)
        except exceptions.NotFound:
            self.client_id()  # raises if the SVID is not registered, which hides every grant
            return None
        self._text(body, "service_grant", "id")
        return dict(body["service_grant"])

    def delete(self, grant_id: str) -> None:
        """Delete the grant, unless it is already gone."""
        try:
            self._request("DELETE", f"{_GRANTS}/{quote(grant_id, safe='')}", 204)
        except exceptions.NotFound:
            self.client_id()

    def _request(self, method: str, path: str, expected: int, user_token: str = "", json: Json | None = None) -> Json:
        with self._credentials.transport(self._endpoint, self._session) as transport:
            if user_token:
                # All attempts share the key, so that they create one grant.
                headers = {"X-Auth-Token": user_token, "Idempotency-Key": uuid.uuid4().hex}
                status, body = transport.fail_over(lambda: transport.request(method, path, json=json, headers=headers))
            else:
                status, body = SvidRequests(self._credentials, f"{self._endpoint}/v4").send(
                    transport, lambda assertion: transport.request(method, path, headers=_svid_headers(assertion))
                )

        if status == expected:
            return body
        if status in _REFUSALS and (code := error_code(body)):
            raise _REFUSALS[status](str(body["error"].get("message")), details=code, http_status=status)
        raise self._wrong_response(status)

    def _text(self, body: Json, resource: str, field: str) -> str:
        value = body[resource].get(field) if isinstance(body.get(resource), dict) else None
        if not isinstance(value, str):
            raise self._wrong_response()
        return value

    def _wrong_response(self, status: int | None = None) -> Unavailable:
        message = f"{self._endpoint} did not answer as the delegation service; check delegation_url and any proxy"
        return Unavailable(message, http_status=status)


def _svid_headers(assertion: dict[str, str]) -> dict[str, str]:
    return {"X-Client-Assertion": assertion["client_assertion"]} if assertion else {}
