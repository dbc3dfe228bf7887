"""Parse Pocket-ID responses. A malformed one raises `InvalidResponse`, which never quotes its contents."""

from dataclasses import replace
from functools import cache
from typing import Any, Final, cast

from pydantic import TypeAdapter, ValidationError

from moorage.core.meta import JsonObject
from moorage.core.secret import SecretText

from .errors import InvalidResponse
from .models import (
    Access,
    Api,
    ApiKey,
    Claim,
    Client,
    ClientSecret,
    CreatedApiKey,
    CreatedClient,
    CreatedSecret,
    Grant,
    Group,
    Holder,
    ScimProvider,
    User,
)

_CREATED_SECRET: Final = "createdSecret"  # noqa: S105 -- the name of a member
_adapter: Final = cache(TypeAdapter[Any])


def _parse[T](model: type[T], body: Any) -> T:
    try:
        return cast(T, _adapter(cast(type, model)).validate_python(body))
    except ValidationError as error:
        path = ".".join(map(str, error.errors(include_input=False)[0]["loc"]))
    # Raised outside the handler because the ValidationError holds the input, which may contain secrets.
    raise InvalidResponse(model.__name__, f"the response has no valid {path or 'object'}")


def object_of(what: str, item: Any, *required: str) -> JsonObject:
    """Require a JSON object with the given string fields."""
    if not isinstance(item, dict):
        raise InvalidResponse(what, "the response does not contain one")
    for name in required:
        if not isinstance(item.get(name), str):
            raise InvalidResponse(what, "the response does not contain one")
    return item


def list_of(what: str, items: Any) -> list[Any]:
    """Require a JSON array. Null counts as empty."""
    if items is not None and not isinstance(items, list):
        raise InvalidResponse(what, "the response is not a list")
    return list(items or ())


def client_of(body: Any) -> Client:
    raw = object_of("client", body).copy()
    raw.pop(_CREATED_SECRET, None)
    if "description" in raw:  # the name before version 3
        raw["notes"] = raw.pop("description")

    credentials = object_of("credentials", raw.get("credentials") or {})
    client = _parse(Client, {**raw, "secrets": credentials.get("secrets"), "raw": raw, "whole": True})
    return client if client.groups is None else replace(client, group_count=len(client.groups))


def created_client_of(response: Any) -> CreatedClient:
    """Parse a create response. Newer servers include a secret, as an object or a string."""
    client = client_of(response)
    created = response.get(_CREATED_SECRET)
    if isinstance(created, str) and created:
        held = [item for item in client.secrets if item.prefix and created.startswith(item.prefix)]
        return CreatedClient(client, CreatedSecret(held[0], SecretText(created)) if len(held) == 1 else None)
    return CreatedClient(
        client, created_secret_of(created) if isinstance(created, dict) and created.get("secret") else None
    )


def created_secret_of(response: Any) -> CreatedSecret:
    value = object_of("created secret", response, "id", "secret")["secret"]
    if not value:
        raise InvalidResponse("created secret", "the response does not include its value")
    return CreatedSecret(_parse(ClientSecret, response), SecretText(value))


def scim_provider_of(body: Any) -> ScimProvider:
    return _parse(ScimProvider, body)


def group_of(body: Any) -> Group:
    group = _parse(Group, body)
    return group if group.users is None else replace(group, user_count=len(group.users))


def claims_of(body: Any) -> tuple[Claim, ...]:
    return tuple(_parse(Claim, item) for item in list_of("custom claims", body))


def user_of(body: Any) -> User:
    return _parse(User, {**object_of("user", body), "raw": body})


def api_key_of(body: Any) -> ApiKey:
    return _parse(ApiKey, body)


def created_api_key_of(response: Any) -> CreatedApiKey:
    whole = object_of("API key", response, "token")
    return CreatedApiKey(api_key_of(whole.get("apiKey")), SecretText(whole["token"]))


def api_of(body: Any) -> Api:
    """Parse an API and sort its permissions by key, because the server's order is arbitrary."""
    api = _parse(Api, body)
    return replace(api, permissions=tuple(sorted(api.permissions, key=lambda item: item.key)))


def access_of(body: Any) -> Access:
    return _parse(Access, body)


def grant_of(response: Any) -> Grant:
    item = object_of("grant", response)
    return Grant(api_of(item.get("api")), access_of(item), bool(item.get("cimdGrantedAccess")))


def holder_of(body: Any) -> Holder:
    client = object_of("client of a grant", object_of("grant", body).get("client"))
    return _parse(Holder, {**client, "access": body})
