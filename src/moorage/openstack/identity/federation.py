"""Identity API calls for identity providers, mappings and protocols. Deleting a missing object raises NotFound."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from moorage.core.meta import JsonObject

from .errors import NotFound
from .federation_models import IdentityProvider, MappingRules, Protocol
from .requests import Caller, member, quoted

_PROVIDERS: Final = "/OS-FEDERATION/identity_providers"
_MAPPINGS: Final = "/OS-FEDERATION/mappings"


class Federation:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    # --- identity providers

    async def provider(self, id: str) -> IdentityProvider | None:
        try:
            return _provider(await self._caller.call("GET", f"{_PROVIDERS}/{quoted(id)}"))
        except NotFound:
            return None

    async def providers(self) -> tuple[IdentityProvider, ...]:
        found = await self._caller.pages(_PROVIDERS, "identity_providers", {})
        return tuple(_provider({"identity_provider": item}) for item in found)

    async def create_provider(self, desired: IdentityProvider) -> IdentityProvider:
        """Create a provider in an existing domain. Raises Conflict if its ID or a remote ID is taken."""
        body = {
            "domain_id": desired.domain_id,
            "description": desired.description,
            "enabled": desired.enabled,
            "remote_ids": list(desired.remote_ids),
        }
        response = await self._caller.call(
            "PUT", f"{_PROVIDERS}/{quoted(desired.id)}", body={"identity_provider": body}
        )
        return _provider(response)

    async def update_provider(self, id: str, changes: Mapping[str, Any]) -> IdentityProvider:
        """Change any field but the domain.

        Raises Conflict for a taken remote ID.
        """
        response = await self._caller.call(
            "PATCH", f"{_PROVIDERS}/{quoted(id)}", body={"identity_provider": dict(changes)}
        )
        return _provider(response)

    async def delete_provider(self, id: str) -> None:
        """Delete a provider with its protocols and shadow users."""
        await self._caller.call("DELETE", f"{_PROVIDERS}/{quoted(id)}")

    # --- mappings

    async def mapping(self, id: str) -> MappingRules | None:
        try:
            return _mapping(await self._caller.call("GET", f"{_MAPPINGS}/{quoted(id)}"))
        except NotFound:
            return None

    async def create_mapping(self, id: str, rules: Sequence[JsonObject], version: str = "") -> MappingRules:
        """Create a mapping, which needs at least one rule. Raises Conflict if the ID is taken."""
        return _mapping(await self._caller.call("PUT", f"{_MAPPINGS}/{quoted(id)}", body=_rules(rules, version)))

    async def update_mapping(self, id: str, rules: Sequence[JsonObject], version: str = "") -> MappingRules:
        return _mapping(await self._caller.call("PATCH", f"{_MAPPINGS}/{quoted(id)}", body=_rules(rules, version)))

    async def delete_mapping(self, id: str) -> None:
        """Delete a mapping. Keystone does not check whether a protocol still uses it."""
        await self._caller.call("DELETE", f"{_MAPPINGS}/{quoted(id)}")

    # --- protocols

    async def protocols(self, provider: str) -> tuple[Protocol, ...]:
        """List a provider's protocols. Only this call returns their remote ID attributes."""
        found = await self._caller.pages(f"{_PROVIDERS}/{quoted(provider)}/protocols", "protocols", {})
        return tuple(_protocol({"protocol": item}) for item in found)

    async def create_protocol(self, provider: str, desired: Protocol) -> Protocol:
        """Create a protocol for an existing mapping. Raises Conflict if the ID is taken."""
        await self._caller.call("PUT", _protocol_path(provider, desired.id), body=_protocol_body(desired))
        return desired

    async def update_protocol(self, provider: str, desired: Protocol) -> Protocol:
        await self._caller.call("PATCH", _protocol_path(provider, desired.id), body=_protocol_body(desired))
        return desired

    async def delete_protocol(self, provider: str, id: str) -> None:
        await self._caller.call("DELETE", _protocol_path(provider, id))


def _protocol_path(provider: str, id: str) -> str:
    return f"{_PROVIDERS}/{quoted(provider)}/protocols/{quoted(id)}"


def _protocol_body(desired: Protocol) -> JsonObject:
    # An empty attribute is omitted, because the API cannot reset it to null.
    attribute = {"remote_id_attribute": desired.remote_id_attribute} if desired.remote_id_attribute else {}
    return {"protocol": {"mapping_id": desired.mapping_id} | attribute}


def _rules(rules: Sequence[JsonObject], version: str) -> JsonObject:
    """Build the request body for a mapping. Without a schema version, Keystone applies its default."""
    return {"mapping": {"rules": list(rules), **({"schema_version": version} if version else {})}}


def _provider(response: JsonObject) -> IdentityProvider:
    item = member(response, "identity_provider", "id")
    return IdentityProvider(
        id=item["id"],
        domain_id=str(item.get("domain_id") or ""),
        enabled=bool(item.get("enabled")),
        remote_ids=tuple(map(str, item.get("remote_ids") or ())),
        description=str(item.get("description") or ""),
        description_is_null=item.get("description") is None,
        authorization_ttl=item.get("authorization_ttl"),
    )


def _mapping(response: JsonObject) -> MappingRules:
    item = member(response, "mapping", "id")
    return MappingRules(item["id"], tuple(item.get("rules") or ()), str(item.get("schema_version") or ""))


def _protocol(response: JsonObject) -> Protocol:
    item = member(response, "protocol", "id")
    return Protocol(item["id"], str(item.get("mapping_id") or ""), str(item.get("remote_id_attribute") or ""))
