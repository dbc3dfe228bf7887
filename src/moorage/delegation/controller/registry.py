"""Read and write one client through the /v4 API. Every failure becomes a ReconcileError."""

from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import Final

from moorage.core import json as wire
from moorage.core.meta import JsonObject
from moorage.core.remote_errors import redact
from moorage.delegation.clients.models import Client
from moorage.delegation.errors import UNKNOWN_DOMAIN
from moorage.delegation.migrations import read_client
from moorage.http.client import Call, Calls
from moorage.http.endpoint import Response
from moorage.http.errors import HttpError
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import IdentityError
from moorage.openstack.identity.requests import TIMEOUT, quoted
from moorage.openstack.identity.tokens import Tokens

from .credentials import Credentials
from .errors import ReconcileError
from .types import Spec

_CHECK_USER: Final = "check the Secret's credentials, and that the user has the admin role with system scope"
_CHECK_ENDPOINT: Final = "check the service and the Secret's endpoint and ca.crt"
_MALFORMED: Final = (ValueError, KeyError, TypeError, RecursionError)
_REFUSALS: Final = {
    400: ("SpecRejected", "correct the spec"),
    401: ("CredentialsRejected", "check that the Secret's authURL is the Keystone that the service uses"),
    403: ("CredentialsRejected", _CHECK_USER),
    409: ("ClientConflict", "change one of the two clients"),
}


class Registry(Identity):
    """An administrator's Keystone session, extended to the delegation service."""

    def __init__(self, http: Calls, credentials: Credentials, tokens: Tokens, spec: Spec) -> None:
        super().__init__(http, credentials.login, tokens, tls=credentials.tls)
        self._service = http.server(credentials.endpoint, credentials.tls)
        self._collection = f"/v4/oauth2/{quoted(spec.domain_id)}/clients"
        self._item = f"{self._collection}/{quoted(spec.name)}"

    async def role_ids(self, names: Collection[str]) -> Mapping[str, str]:
        with _keystone_errors():
            return await self.access.roles(names)

    async def check_readiness(self) -> None:
        """Raise if the service is unreachable or reports that it is not ready.

        Only a server error counts, because a proxy need not expose this path.
        """
        try:
            response = await self._service.send(Call("GET", "/readyz", [], None), TIMEOUT)
        except (HttpError, TimeoutError, ValueError) as error:
            raise _unavailable(redact(str(error)) or "no response in time") from None
        if response.status >= 500:
            raise _unavailable(f"/readyz returns HTTP {response.status}: {redact(_error_message(response))}")

    async def get(self) -> Client | None:
        return await self._request("GET", self._item)

    async def create(self, fields: JsonObject) -> Client | None:
        return await self._request("POST", self._collection, fields)

    async def update(self, fields: JsonObject) -> Client | None:
        return await self._request("PUT", self._item, fields)

    async def delete(self) -> Client | None:
        return await self._request("DELETE", self._item)

    async def _request(self, method: str, path: str, fields: JsonObject | None = None) -> Client | None:
        """Return the client as it is afterwards, or None if it does not exist. A refused token is replaced once."""
        body = None if fields is None else wire.dumps({"oauth2_client": fields})
        for _ in range(2):
            with _keystone_errors():
                token = await self._token()
            call = Call(method, path, [("X-Auth-Token", token.text.reveal())], body)
            try:
                response = await self._service.send(call, TIMEOUT)
            except (HttpError, TimeoutError, ValueError) as error:
                raise _unavailable(redact(str(error), self._secrets(token)) or "no response in time") from None
            if response.status != 401:
                break
            self._tokens.drop(self._login, token)
        return None if (method, response.status) == ("DELETE", 204) else _parse(response, self._secrets(token))


def _parse(response: Response, secrets: Collection[str]) -> Client | None:
    if response.status in (200, 201):
        with suppress(*_MALFORMED):
            return read_client(wire.loads(response.body)["oauth2_client"])

    message = _error_message(response)
    # A 404 from a proxy or a wrong path does not prove that the client is gone.
    if (response.status, message) == (404, "client not found"):
        return None
    if (response.status, message) == (404, UNKNOWN_DOMAIN):
        raise ReconcileError("DomainNotFound", "spec.domainID: no domain has this ID; see `openstack domain list`")
    cause = f"HTTP {response.status}: {redact(message, secrets)}"
    if response.status not in _REFUSALS:
        raise _unavailable(cause)
    reason, fix = _REFUSALS[response.status]
    raise ReconcileError(reason, f"delegation service: {cause}; {fix}")


def _error_message(response: Response) -> str:
    try:
        return str(wire.loads(response.body)["error"]["message"])
    except _MALFORMED:
        raise _unavailable(f"unexpected response (HTTP {response.status})") from None


def _unavailable(cause: str) -> ReconcileError:
    return ReconcileError("ServiceUnavailable", f"delegation service: {cause}; {_CHECK_ENDPOINT}")


@contextmanager
def _keystone_errors() -> Iterator[None]:
    try:
        yield
    except IdentityError as error:
        if error.status in (401, 403):
            raise ReconcileError("CredentialsRejected", f"{error}; {_CHECK_USER}") from None
        raise ReconcileError("KeystoneUnavailable", f"{error}; check Keystone and the Secret's authURL") from None
