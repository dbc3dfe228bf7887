"""Find the services in Keystone's catalog, and send requests to them with the administrator's token."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final
from urllib.parse import urlsplit

from os_service_types import ServiceTypes

from moorage.core import json as wire
from moorage.core.meta import JsonObject, text_at
from moorage.core.remote_errors import redact
from moorage.http.client import Call, Sender
from moorage.http.errors import HttpError
from moorage.openstack.identity.errors import NotFound, Unreachable
from moorage.openstack.identity.judging import content_of
from moorage.openstack.identity.requests import Caller

from .microversions import VERSION_HEADERS

TIMEOUT: Final = 10.0
_AUTHORITY: Final = ServiceTypes(warn=False)
_UNOFFICIAL_ALIASES: Final = {"compute_legacy": "compute"}
"""DevStack registers Nova a second time, under this type."""
_CURRENT_VERSIONS: Final = {"block-storage": "/v3", "compute": "/v2.1", "shared-file-system": "/v2"}
"""Many catalogs still have an entry for a version that these services no longer serve."""

_VERSION: Final = r"/v\d+(?:\.\d+)?"
_PROJECT: Final = r"/[$%]\((?:project|tenant)_id\)s"
_ADDRESS_END: Final = re.compile(rf"(?<!/)({_VERSION})?({_PROJECT})?/*$")


class NotCreated(NotFound):
    """A plan did not send the request, because it names a project that the plan has yet to create."""


@dataclass(frozen=True, slots=True)
class Endpoint:
    """One server of a service in one region, under the service's official type.

    `url` is empty if the service is registered without an internal or public address.
    """

    type: str
    region: str
    url: str
    is_enabled: bool = True

    def __str__(self) -> str:
        return f"the {self.type} service" + (f" of region {self.region}" if self.region else "")

    @property
    def is_usable(self) -> bool:
        return self.is_enabled and bool(self.url)

    def relative(self, target: str) -> str:
        """Remove the version from the start of a target, if this address already has one."""
        has_version = re.search(rf"{_VERSION}(/[^/]+)?$", urlsplit(self.url).path)
        return re.sub(f"^{_VERSION}", "", target) if has_version else target


async def read_catalog(identity: Caller, *, prefers_internal: bool | None) -> list[Endpoint]:
    """List all that is registered, including what is disabled. Raises IdentityError.

    A token's own catalog would not do: it ages with the token, and omits some addresses for the system scope.
    """
    services = await identity.pages("/services", "services", {})
    addresses = await identity.pages("/endpoints", "endpoints", {})
    own_project = text_at(await identity.own_holder(), "project", "id")

    interfaces = _interfaces(identity.url, addresses, prefers_internal=prefers_internal)
    return build_catalog(services, addresses, interfaces, own_project)


def build_catalog(
    services: Sequence[JsonObject], addresses: Sequence[JsonObject], interfaces: Sequence[str], own_project: str
) -> list[Endpoint]:
    """List each server once per region. Entries that differ only in their alias or API version are the same server."""
    found: dict[tuple[str, str, str], Endpoint] = {}

    for service in services:
        registered = service["type"]
        type_ = _UNOFFICIAL_ALIASES.get(registered) or _AUTHORITY.get_service_type(registered) or registered
        own = [item for item in addresses if item["service_id"] == service["id"]]

        for address in _chosen(own, interfaces):
            root, url = _current_url(type_, address["url"], own_project)
            is_enabled = _is_enabled(service) and _is_enabled(address)
            endpoint = Endpoint(type_, _region_of(address), url, is_enabled)

            key = (type_, endpoint.region, root)
            if key not in found or not found[key].is_enabled:
                found[key] = endpoint

    return [found[key] for key in sorted(found)]


def _chosen(addresses: Sequence[JsonObject], interfaces: Sequence[str]) -> Iterator[JsonObject]:
    """Yield a service's addresses of one interface in each region, or one with an empty URL if there is none."""
    for region in {_region_of(item) for item in addresses} or {""}:
        local = [item for item in addresses if _region_of(item) == region and item["interface"] in interfaces]
        if not local:
            yield {"region_id": region, "url": ""}
            continue

        best = min(local, key=lambda item: (not _is_enabled(item), interfaces.index(item["interface"])))
        yield from (item for item in local if item["interface"] == best["interface"])


def _current_url(type_: str, url: str, own_project: str) -> tuple[str, str]:
    """Return the root of an address, and the address of its current API version."""
    root, version, project, *_ = _ADDRESS_END.split(url)
    version = _CURRENT_VERSIONS.get(type_, version) if version else ""

    # A request to Heat names the project that it asks about.
    has_project = project and own_project and type_ != "orchestration"
    return root, root + version + (f"/{own_project}" if has_project else "")


def _is_enabled(entry: JsonObject) -> bool:
    return bool(entry.get("enabled", True))


def _region_of(address: JsonObject) -> str:
    return address.get("region_id") or ""


def in_use(catalog: Sequence[Endpoint]) -> list[Endpoint]:
    """Return the servers that clients use. A type that has none keeps its entries, so that a request reports why."""
    served = {item.type for item in catalog if item.is_usable}
    return [item for item in catalog if item.is_usable or item.type not in served]


def types_with_disabled_region(catalog: Sequence[Endpoint]) -> set[str]:
    """Return the types that clients cannot use in one of their regions, as during its maintenance."""
    served = {(item.type, item.region) for item in catalog if item.is_usable}
    return {item.type for item in catalog if item.url and (item.type, item.region) not in served}


def _interfaces(
    keystone_url: str, addresses: Sequence[JsonObject], *, prefers_internal: bool | None
) -> tuple[str, ...]:
    """Without a preference, prefer the interface through which Keystone itself is reached."""
    base = keystone_url.removesuffix("/v3")
    enabled = filter(_is_enabled, addresses)
    own = {item["interface"] for item in enabled if item["url"].rstrip("/").removesuffix("/v3") == base}
    is_internal = ("internal" in own and "public" not in own) if prefers_internal is None else prefers_internal
    return ("internal", "public") if is_internal else ("public", "internal")


async def request(identity: Caller, server: Sender, method: str, target: str, body: JsonObject | None) -> JsonObject:
    """Send one request to a service. Raises IdentityError, whose message calls the service "it"."""
    token = (await identity.own_token()).reveal()
    call = Call(method, target, [("X-Auth-Token", token), *VERSION_HEADERS], None if body is None else wire.dumps(body))
    path = target.partition("?")[0]
    label = f"{method} {path}"

    try:
        response = await server.send(call, TIMEOUT)
    except TimeoutError:
        raise Unreachable(label, "it did not answer in time") from None
    except (HttpError, ValueError) as error:
        raise Unreachable(label, redact(f"the connection failed: {error}", [token])) from None

    return content_of(method, path, response.status, wire.loads_or_none(response.body), [token], "it")
