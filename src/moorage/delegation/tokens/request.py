"""Parse the forms of the token and introspection endpoints. This runs before any lookup."""

import re
from dataclasses import dataclass, field
from typing import Final
from urllib.parse import parse_qsl

from moorage.delegation.clients.models import SERVICE_GRANT, TOKEN_EXCHANGE
from moorage.delegation.errors import ApiError, invalid_client, invalid_request
from moorage.delegation.models import ID_PATTERN, SERVICE_TYPE_PATTERN

MAX_FORM_BYTES: Final = 16 * 1024
JWT_BEARER: Final = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"
ACCESS_TOKEN: Final = "urn:ietf:params:oauth:token-type:access_token"  # noqa: S105
KEYSTONE_TOKEN: Final = "urn:openstack:params:oauth:token-type:keystone"  # noqa: S105
_MAX_PARAMETERS: Final = 64
_MAX_AUDIENCES: Final = 16
_ID: Final = re.compile(ID_PATTERN)
_SERVICE_TYPE: Final = re.compile(SERVICE_TYPE_PATTERN)


class Form:
    """Form parameters. As RFC 6749 requires, empty ones count as absent and unknown ones are ignored."""

    def __init__(self, body: bytes) -> None:
        try:
            pairs = parse_qsl(body.decode(), errors="strict", max_num_fields=_MAX_PARAMETERS)
        except ValueError:
            raise invalid_request(f"the body must be a UTF-8 form of at most {_MAX_PARAMETERS} parameters") from None
        self._values: dict[str, list[str]] = {}
        for name, value in pairs:
            self._values.setdefault(name, []).append(value)

    def all(self, name: str) -> list[str]:
        return self._values.get(name, [])

    def optional(self, name: str) -> str:
        values = self.all(name)
        if len(values) > 1:
            raise invalid_request(f"{name}: send it only once")
        return values[0] if values else ""

    def required(self, name: str) -> str:
        if value := self.optional(name):
            return value
        raise invalid_request(f"{name}: required")

    def refuse(self, *names: str) -> None:
        for name in names:
            if name in self._values:
                raise invalid_request(f"{name}: not supported in this request; leave it out")

    def client_assertion(self) -> str:
        assertion = self.optional("client_assertion")
        assertion_type = self.optional("client_assertion_type")
        if (assertion or assertion_type) and not (assertion and assertion_type == JWT_BEARER):
            raise invalid_client(f"send client_assertion together with client_assertion_type={JWT_BEARER}")
        return assertion


@dataclass(frozen=True, slots=True)
class RedemptionRequest:
    grant_id: str
    scope: str = ""
    audience: tuple[str, ...] = ()
    role_ids: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class ExchangeRequest:
    subject_token: str = field(repr=False)
    is_renewal: bool
    scope: str = ""
    audience: tuple[str, ...] = ()
    role_ids: tuple[str, ...] = ()


def parse_token_request(form: Form) -> RedemptionRequest | ExchangeRequest:
    grant_type = form.required("grant_type")
    if grant_type not in (SERVICE_GRANT, TOKEN_EXCHANGE):
        raise ApiError(400, "unsupported_grant_type", f"grant_type: use {SERVICE_GRANT} or {TOKEN_EXCHANGE}")
    # Ignoring these would issue a broader token than the caller asked for.
    form.refuse("actor_token", "actor_token_type", "resource", "authorization_details", "role", "role_ids", "scopes")

    scope = form.optional("scope")
    roles = form.optional("roles")
    role_ids = tuple(roles.split(" ")) if roles else ()
    audience = tuple(form.all("audience"))
    if len(audience) > _MAX_AUDIENCES or not all(map(_SERVICE_TYPE.fullmatch, audience)):
        message = f"audience: send up to {_MAX_AUDIENCES} catalog service types such as image, one per parameter"
        raise ApiError(400, "invalid_target", message)
    if grant_type == SERVICE_GRANT:
        form.refuse("subject_token")
        grant_id = form.required("grant_id")
        if not _ID.fullmatch(grant_id):
            raise invalid_request("grant_id: must be the ID of a grant")
        return RedemptionRequest(grant_id, scope, audience, role_ids)
    form.refuse("grant_id")
    subject_type = form.required("subject_token_type")
    if subject_type not in (KEYSTONE_TOKEN, ACCESS_TOKEN):
        raise invalid_request(f"subject_token_type: use {KEYSTONE_TOKEN} or {ACCESS_TOKEN}")
    if form.optional("requested_token_type") not in ("", ACCESS_TOKEN):
        raise invalid_request(f"requested_token_type: only {ACCESS_TOKEN} is issued")
    return ExchangeRequest(form.required("subject_token"), subject_type == ACCESS_TOKEN, scope, audience, role_ids)
