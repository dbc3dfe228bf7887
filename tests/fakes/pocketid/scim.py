"""Handlers for SCIM providers. A 2.x response has the plaintext token and an empty client, and a 3.x one neither."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from .exchange import NO_CONTENT, Call, Response, json_response
from .model import Provider
from .parsing import ApiError, FieldErrors, JsonFields, as_fields, get_or_404, missing, refused
from .updates import parse_update
from .urls import is_url
from .versions import V3

NOUN = "SCIM service provider"


@dataclass(frozen=True)
class Write:
    """The body of a write. A `token` of None keeps the stored one."""

    endpoint: str
    token: str | None
    client: str
    disabled: bool
    skip_cert_verify: bool
    skip_groups: bool

    def apply(self, provider: Provider) -> None:
        provider.endpoint, provider.client = self.endpoint, self.client
        provider.token = provider.token if self.token is None else self.token
        provider.disabled, provider.skip_cert_verify = self.disabled, self.skip_cert_verify
        provider.skip_groups = self.skip_groups


def _found(call: Call) -> Provider:
    provider: Provider = get_or_404(call.store.providers, call.params["id"], NOUN)
    return provider


def _parse_write(call: Call, body: JsonFields, errors: FieldErrors) -> Write:
    v3 = call.fake.level >= V3
    client_member = "clientId" if v3 else "oidcClientId"
    write = Write(
        endpoint=body.text("endpoint") or "",
        token=body.text("token") if v3 else body.text("token") or "",
        client=body.text(client_member) or "",
        disabled=v3 and body.flag("disabled"),
        skip_cert_verify=v3 and body.flag("skipCertVerify"),
        skip_groups=call.fake.level >= (3, 2) and body.flag("skipGroups"),
    )

    if not write.endpoint:
        errors.add("endpoint", "required")
    elif not is_url(write.endpoint):
        errors.add("endpoint", "invalid_format")
    if not write.client:
        errors.add(client_member, "required")
    return write


def _of_client(call: Call, client: str) -> list[Provider]:
    return [item for item in call.store.providers.values() if item.client == client]


def _check_client(call: Call, client: str) -> None:
    get_or_404(call.store.clients, client, call.fake.client_noun)
    if call.fake.level >= (3, 5) and _of_client(call, client):
        raise ApiError(409, "already_in_use", property="clientId")


def read_of_client(call: Call) -> Response:
    """The one with the lowest id, whichever that is."""
    existing = _of_client(call, call.params["id"])
    if not existing:
        raise missing(NOUN)
    return json_response(call.fake.serialize.provider(min(existing, key=lambda item: item.id)))


def create(call: Call) -> Response:
    errors = FieldErrors()
    write = _parse_write(call, as_fields(call.json()), errors)
    errors.raise_if_any()
    _check_client(call, write.client)

    provider = Provider("", "", "", call.now)
    write.apply(provider)
    call.store.providers[provider.id] = provider
    return json_response(call.fake.serialize.provider(provider, fresh=True), 201)


def update(call: Call) -> Response:
    def current() -> dict[str, Any]:
        return call.fake.serialize.provider(_found(call)) | {"clientId": _found(call).client}

    write = parse_update(call, current, _parse_write)
    provider = _found(call)
    if write.client != provider.client:
        _check_client(call, write.client)

    drops_checks = call.fake.level >= (3, 3) and write.skip_cert_verify and not provider.skip_cert_verify
    sends_token_elsewhere = write.endpoint != provider.endpoint or drops_checks
    if sends_token_elsewhere and provider.token and write.token is None:
        raise refused()

    write.apply(provider)
    return json_response(call.fake.serialize.provider(provider))


def delete(call: Call) -> Response:
    del call.store.providers[_found(call).id]
    return NO_CONTENT


def sync(call: Call) -> Response:
    """The fake does not synchronise."""
    _found(call)
    raise ApiError(500, "internal_error")
