"""Narrow a token to some service types. An empty list of types means every service."""

from collections.abc import Collection, Iterable, Sequence
from typing import Final

from os_service_types import ServiceTypes

from moorage.delegation.errors import ApiError

_SERVICE_TYPES: Final = ServiceTypes(warn=False)


def audience_claim(domain_id: str, service_types: Sequence[str]) -> str | list[str]:
    everywhere = f"openstack-apis:{domain_id}"
    return [f"{everywhere}:{name}" for name in service_types] or everywhere


def parse_audience(claim: str | list[str], domain_id: str) -> list[str]:
    """Invert `audience_claim`. Raise ValueError if the claim is for another domain."""
    everywhere = f"openstack-apis:{domain_id}"
    values = [claim] if isinstance(claim, str) else claim
    if values == [everywhere]:
        return []
    if not values or not all(value.startswith(f"{everywhere}:") for value in values):
        raise ValueError("the audience is not this domain's")
    return [value.removeprefix(f"{everywhere}:") for value in values]


def covers(audience: Collection[str], service_types: Iterable[str]) -> bool:
    """Whether a token with this audience is valid at a service of one of these types."""
    return not audience or not set(map(_official, audience)).isdisjoint(map(_official, service_types))


def narrow_audience(
    requested: Sequence[str], catalog: Collection[str], current: Sequence[str] = (), field: str = "audience"
) -> list[str]:
    """Return the requested types as the catalog spells them. They must lie within the `current` audience."""
    aliases = {_official(name): name for name in sorted(catalog)}
    chosen = set()
    for name in requested:
        registered = name if name in catalog else aliases.get(_official(name))
        if registered is None:
            problem = f"{name} is not a service type in the catalog; choose from {' '.join(sorted(current or catalog))}"
            raise ApiError(400, "invalid_target", f"{field}: {problem}")
        if current and registered not in current:
            # The catalog may list a service under several names. Keep the name that the token already has.
            registered = next((held for held in current if _official(held) == _official(name)), None)
        if registered is None:
            raise ApiError(400, "invalid_target", f"{field}: cannot be widened; choose from {' '.join(current)}")
        chosen.add(registered)
    return sorted(chosen or current)


def _official(service_type: str) -> str:
    return _SERVICE_TYPES.get_service_type(service_type) or service_type
