"""Handlers for OIDC clients and their groups. Rows change immediately, so a later fault loses only the response."""

from __future__ import annotations

import re
import unicodedata
from typing import Any

from .access import guard_clients
from .exchange import NO_CONTENT, Call, Response, json_response
from .keysets import known_keys
from .listing import bytewise, page
from .logos import fetch_logos
from .model import CLIENT_SETTINGS_OF_V3, Client, new_id
from .parsing import (
    ApiError,
    FieldErrors,
    JsonFields,
    as_fields,
    check_length,
    check_signing_alg,
    get_or_404,
    missing,
    refused,
)
from .secrets import add_secret
from .updates import parse_update
from .urls import is_callback, is_url
from .versions import V3

_ID = re.compile(r"[A-Za-z0-9._-]+")
_ID_OF_V3 = re.compile(r"(?!~|https://)[!-~]+")
MOST_URLS = 1000
MOST_MINUTES = 525600
OWNED_BY_ADMIN = (
    "description", "requiresReauthentication", "requiresPushedAuthorizationRequests", "skipConsent", "launchURL",
    "isGroupRestricted", "accessTokenDurationMinutes", "refreshTokenDurationMinutes", *CLIENT_SETTINGS_OF_V3,
)  # fmt: skip


def nfc(text: str) -> str:
    return unicodedata.normalize("NFC", text)


def from_path(call: Call) -> Client:
    """The client that the path names."""
    client: Client = get_or_404(call.store.clients, call.params["id"], call.fake.client_noun)
    return client


def to_change(call: Call) -> Client:
    """The client that the path names, if the caller may change it."""
    client = from_path(call)
    guard_clients(call, [client.id])
    return client


def parse_write(call: Call, body: JsonFields, errors: FieldErrors) -> dict[str, Any]:
    """Parse the settings of a write, defaulting omitted fields and adding errors to `faults`."""
    notes_member, longest_notes = ("notes", 5000) if call.fake.level >= V3 else ("description", 150)
    name, description = body.text("name") or "", body.text(notes_member) or ""
    public = body.flag("isPublic")
    settings = {
        "name": nfc(name),
        "description": nfc(description),
        "callbackURLs": body.texts("callbackURLs") or [],
        "logoutCallbackURLs": body.texts("logoutCallbackURLs") or [],
        "isPublic": public,
        "pkceEnabled": body.flag("pkceEnabled") or public,
        "requiresReauthentication": body.flag("requiresReauthentication"),
        "requiresPushedAuthorizationRequests": body.flag("requiresPushedAuthorizationRequests"),
        "skipConsent": body.flag("skipConsent"),
        "launchURL": body.text("launchURL"),
        "isGroupRestricted": body.flag("isGroupRestricted"),
        "accessTokenDurationMinutes": body.integer("accessTokenDurationMinutes") or 60,
        "refreshTokenDurationMinutes": body.integer("refreshTokenDurationMinutes") or 43200,
        "backchannelLogoutURL": (body.text("backchannelLogoutURL") or "") if call.fake.level >= (2, 17) else "",
        "federatedIdentities": [
            _identity(call, item) for item in body.object("credentials").objects("federatedIdentities") or []
        ],
    }
    check_length(errors, "name", name, (1, 50))
    check_length(errors, notes_member, description or "-", (0, longest_notes))
    _check_urls(call, settings, errors)
    for field in ("accessTokenDurationMinutes", "refreshTokenDurationMinutes"):
        if not 1 <= settings[field] <= MOST_MINUTES:
            errors.add(field, "token_duration")
    for index, identity in enumerate(settings["federatedIdentities"]):
        if identity["publicKeys"] is None or (identity["publicKeys"] and identity["jwks"]):
            errors.add(f"credentials.federatedIdentities[{index}].publicKeys", "invalid_value")
    return settings | (_parse_members_of_v3(body, errors) if call.fake.level >= V3 else {})


def _parse_members_of_v3(body: JsonFields, errors: FieldErrors) -> dict[str, Any]:
    """Of all members, only an omitted `deviceCodeEnabled` keeps its stored value."""
    settings: dict[str, Any] = {name: body.text(name) or "" for name in ("tokenSigningAlg", "claimMappingPolicyId")}
    settings["disabled"] = body.flag("disabled")
    if body.get("deviceCodeEnabled") is not None:
        settings["deviceCodeEnabled"] = body.flag("deviceCodeEnabled")

    check_signing_alg(errors, "tokenSigningAlg", settings["tokenSigningAlg"])
    return settings


def _check_service_rules(call: Call, settings: dict[str, Any], body: JsonFields) -> None:
    """The rules that 3.x applies after validation, also to what a patch leaves unchanged."""
    if call.fake.level < V3:
        return

    for item in body.object("credentials").objects("federatedIdentities") or []:
        if item.get("publicKeys") == [] and not item.text("jwks"):
            raise refused()
    if settings["claimMappingPolicyId"]:
        get_or_404(call.store.policies, settings["claimMappingPolicyId"], "Claim mapping policy")


def _check_urls(call: Call, settings: dict[str, Any], errors: FieldErrors) -> None:
    for field in ("callbackURLs", "logoutCallbackURLs"):
        urls = settings[field]
        if call.fake.level >= (3, 4) and len(urls) > MOST_URLS:
            errors.add(field, "too_long")
        elif call.fake.level >= (3, 5) and len(set(urls)) < len(urls):
            errors.add(field, "unique")
        else:
            for index, url in enumerate(urls):
                if not is_callback(url):
                    errors.add(f"{field}[{index}]", "callback_url_pattern")
    if settings["launchURL"] is not None and not is_url(settings["launchURL"]):
        errors.add("launchURL", "invalid_format")
    if settings["backchannelLogoutURL"] and not is_url(settings["backchannelLogoutURL"]):
        errors.add("backchannelLogoutURL", "invalid_format")


def _identity(call: Call, item: JsonFields) -> dict[str, Any]:
    """Drop an entry's unknown fields. Only keys are validated, and only by newer servers."""
    named = {name: item.text(name) or "" for name in ("issuer", "subject", "audience", "jwks")}
    keys = known_keys(item) if call.fake.level >= (2, 15) else []
    return named | {"replayProtection": item.flag("replayProtection"), "publicKeys": keys}


def list_all(call: Call) -> Response:
    columns = {"name": lambda client: bytewise(client.settings["name"]), "createdAt": lambda client: client.created}
    rows = list(call.store.clients.values())
    return json_response(
        page(call, rows, lambda client: [client.settings["name"]], columns, call.fake.serialize.client_of_list)
    )


def create(call: Call) -> Response:
    body, errors = as_fields(call.json()), FieldErrors()
    id = body.text("id") or ""
    settings = parse_write(call, body, errors)
    if id and not 2 <= len(id) <= 128:
        errors.add("id", "too_short" if len(id) < 2 else "too_long")
    elif id and not (_ID_OF_V3 if call.fake.level >= V3 else _ID).fullmatch(id):
        errors.add("id", "client_id")
    errors.raise_if_any()
    _check_service_rules(call, settings, body)
    if call.fake.level >= (3, 3) and any(api.resource == id.rstrip("/") for api in call.fake.apis.values()):
        raise refused(("id", "apiResource"))
    if id in call.store.clients:
        raise ApiError(409, "client_id_already_exists")
    client = Client(id or new_id(), settings, created=call.now)
    call.store.clients[client.id] = client
    fetch_logos(call, client, body)
    response = call.fake.serialize.client(client)
    if call.fake.level >= (2, 17) and not client.public and call.fake.config["autoCreateOidcClientSecret"] == "true":
        response |= {"createdSecret": add_secret(call, client, None, None)}
        response["credentials"] = call.fake.serialize.client(client)["credentials"]
    return json_response(response, 201)


def read(call: Call) -> Response:
    return json_response(call.fake.serialize.client(from_path(call)))


def read_meta(call: Call) -> Response:
    return json_response(call.fake.serialize.meta(from_path(call)))


def update(call: Call) -> Response:
    settings = parse_update(call, lambda: call.fake.serialize.client(from_path(call)), parse_write)
    client = to_change(call)
    body = as_fields(call.json())
    _check_service_rules(call, settings, body)

    was_public = client.public
    if client.type == "cimd":
        settings = {name: value for name, value in settings.items() if name in OWNED_BY_ADMIN}
    client.settings = settings = client.settings | settings
    client.pkce_supported = client.pkce_supported and settings["pkceEnabled"] and not client.public

    if not settings["isGroupRestricted"]:
        client.groups.clear()
    if call.fake.level >= (3, 6) and client.public and not was_public:
        _remove_confidential_access(call, client)

    fetch_logos(call, client, body)
    return json_response(call.fake.serialize.client(client, groups_fresh=True))


def _remove_confidential_access(call: Call, client: Client) -> None:
    for (_, id), grant in call.store.grants.items():
        if id == client.id:
            grant.client, grant.client_permissions = False, set()
    call.store.drop_empty_grants()
    call.store.forget_exchanging_client(client.id)


def delete(call: Call) -> Response:
    call.store.delete_client(to_change(call).id)
    return NO_CONTENT


def refresh(call: Call) -> Response:
    """Refresh a metadata-document client. Any other ID that is not a URL gets a validation error, not 404."""
    client = call.store.clients.get(call.params["id"])
    if client is None and call.params["id"].startswith("https://"):
        raise missing(call.fake.client_noun)
    if client is None or client.type != "cimd":
        raise refused()
    guard_clients(call, [client.id])
    client.refreshed += 1
    document = call.fake.documents.get(client.id)
    if document is None:
        raise refused(("client_id", "invalid_value"))
    apply_document(client, document)
    return json_response(call.fake.serialize.client(client))


def apply_document(client: Client, document: dict[str, Any]) -> None:
    """Set the client fields that a metadata document controls."""
    client.settings |= {
        "name": document.get("client_name", client.id)[:50],
        "callbackURLs": list(document.get("redirect_uris", ())),
        "isPublic": True,
        "pkceEnabled": True,
    }


def set_groups(call: Call) -> Response:
    ids = as_fields(call.json()).texts("userGroupIds")
    if ids is None:
        raise refused(("userGroupIds", "required"))
    client = to_change(call)
    client.groups = {id for id in ids if id in call.store.groups}
    if call.fake.level >= V3:
        return json_response(call.fake.serialize.client(client))
    return json_response(call.fake.serialize.client_without_groups(client))
