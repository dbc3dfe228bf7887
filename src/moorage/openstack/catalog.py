"""Find the services in Keystone's catalog, and send requests to them with the administrator's token."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from moorage.core import json as wire
from moorage.core.meta import JsonObject, text_at
from moorage.core.remote_errors import redact
from moorage.http.client import Call, Sender
from moorage.http.errors import HttpError
from moorage.openstack.identity.errors import InvalidResponse, Unreachable, error_of
from moorage.openstack.identity.requests import Caller

TIMEOUT: Final = 10.0
_PROJECT_IN_URL: Final = re.compile(r"/[$%]\((project|tenant)_id\)s")
_OFFICIAL_TYPES: Final = {"volumev3": "block-storage", "sharev2": "shared-file-system"}


@dataclass(frozen=True, slots=True)
class Endpoint:
    """One service in one region. `url` is empty if the service is registered without a usable address."""

    type: str
    region: str
    url: str

    def __str__(self) -> str:
        return f"the {self.type} service" + (f" of region {self.region}" if self.region else "")


async def read_catalog(identity: Caller, *, prefers_internal: bool | None) -> list[Endpoint]:
    """List each service once per region. Raises IdentityError.

    A token's own catalog would not do: it ages with the token, and omits some addresses for the system scope.
    """
    services = await identity.pages("/services", "services", {})
    addresses = [item for item in await identity.pages("/endpoints", "endpoints", {}) if item.get("enabled", True)]
    own_project = text_at(await identity.own_holder(), "project", "id")
    types = {item["id"]: _OFFICIAL_TYPES.get(item["type"]) or str(item["type"]) for item in services}
    interfaces = _interfaces(identity.url, addresses, prefers_internal=prefers_internal)

    found: dict[tuple[str, str], Endpoint] = {}
    for interface in interfaces:
        for item in addresses:
            if item["interface"] == interface and item["service_id"] in types:
                url = _PROJECT_IN_URL.sub(f"/{own_project}" if own_project else "", item["url"]).rstrip("/")
                endpoint = Endpoint(types[item["service_id"]], item.get("region_id") or "", url)
                found.setdefault((endpoint.type, endpoint.region), endpoint)

    without_address = set(types.values()) - {type_ for type_, _ in found}
    return [*(found[key] for key in sorted(found)), *(Endpoint(type_, "", "") for type_ in sorted(without_address))]


def _interfaces(
    keystone_url: str, addresses: Sequence[JsonObject], *, prefers_internal: bool | None
) -> tuple[str, ...]:
    """Without a preference, prefer the interface through which Keystone itself is reached."""
    base = keystone_url.removesuffix("/v3")
    own = {item["interface"] for item in addresses if item["url"].rstrip("/").removesuffix("/v3") == base}
    is_internal = ("internal" in own and "public" not in own) if prefers_internal is None else prefers_internal
    return ("internal", "public") if is_internal else ("public", "internal")


async def request(identity: Caller, server: Sender, method: str, target: str, body: JsonObject | None) -> JsonObject:
    """Send one request to a service. Raises IdentityError, whose message calls the service "it"."""
    token = (await identity.own_token()).reveal()
    call = Call(method, target, [("X-Auth-Token", token)], None if body is None else wire.dumps(body))
    label = f"{method} {target.partition('?')[0]}"

    try:
        response = await server.send(call, TIMEOUT)
    except TimeoutError:
        raise Unreachable(label, "it did not answer in time") from None
    except (HttpError, ValueError) as error:
        raise Unreachable(label, redact(f"the connection failed: {error}", [token])) from None

    decoded = wire.loads_or_none(response.body)
    if response.status >= 400:
        raise error_of(label, response.status, decoded, [token], "it")
    if response.status in (202, 204):
        return {}
    if response.status >= 300 or not isinstance(decoded, dict):
        raise InvalidResponse(label, f"its response ({response.status}) is not from its API", response.status)
    return decoded
