"""Present a token's claims in the formats that stock keystonemiddleware filters read."""

import re
from collections.abc import Iterable, Sequence
from datetime import UTC, datetime
from typing import Final

from moorage.core.meta import JsonObject
from moorage.delegation.identity.models import Endpoint, Service

from .claims import Claims

_PLACEHOLDER: Final = re.compile(r"[$%]\((project_id|tenant_id|user_id)\)s")


def introspection_body(claims: Claims) -> JsonObject:
    """An RFC 7662 response. `external_oauth2_token` maps only strings, which `openstack` provides."""
    scope = claims.openstack_context
    return claims.model_dump(exclude_none=True) | {
        "active": True,
        "token_type": "Bearer",
        "username": scope.user_name,
        "openstack": scope.model_dump(exclude={"scope_roles", "scope_type"}) | {"roles": ",".join(scope.roles)},
    }


def v3_token_body(claims: Claims) -> JsonObject:
    scope = claims.openstack_context
    user_domain = {"id": scope.user_domain_id, "name": scope.user_domain_name}
    project_domain = {"id": scope.project_domain_id, "name": scope.project_domain_name}
    return {
        "methods": claims.amr,
        "user": {"id": scope.user_id, "name": scope.user_name, "domain": user_domain, "password_expires_at": None},
        "project": {"id": scope.project_id, "name": scope.project_name, "domain": project_domain},
        "is_domain": False,
        "is_admin_project": False,  # middleware assumes True when this is missing
        "roles": [role.model_dump() for role in scope.scope_roles],
        "audit_ids": [claims.jti],
        "issued_at": _v3_time(claims.iat),
        "expires_at": _v3_time(claims.exp),
        "OS-DELEGATION": claims.delegation_context.model_dump(exclude_none=True) | {"actor": claims.actor_details()},
    }


def v3_catalog(claims: Claims, services: Sequence[Service], endpoints: Sequence[Endpoint]) -> list[JsonObject]:
    def substitute(match: re.Match[str]) -> str:
        return claims.sub if match[1] == "user_id" else claims.openstack_context.project_id

    by_service: dict[str, list[JsonObject]] = {}
    for endpoint in endpoints:
        if endpoint.enabled:
            entry = endpoint.model_dump(include={"id", "interface", "region_id"})
            entry.update(region=endpoint.region_id, url=_PLACEHOLDER.sub(substitute, endpoint.url))
            by_service.setdefault(endpoint.service_id, []).append(entry)
    return [
        {
            "id": service.id,
            "type": service.type,
            "name": service.name or "",
            "endpoints": by_service.get(service.id, []),
        }
        for service in services
        if service.enabled
    ]


def point_identity_at(url: str, catalog: Iterable[JsonObject]) -> None:
    """Replace the identity endpoints.

    Every interface is offered: `auth_token` asks for `internal`, which some clouds lack.
    """
    for service in catalog:
        if service["type"] == "identity":
            regions = {endpoint.get("region_id"): endpoint for endpoint in service["endpoints"]}
            service["endpoints"] = [
                endpoint | {"url": url, "interface": interface}
                for endpoint in regions.values()
                for interface in ("public", "internal", "admin")
            ]


def _v3_time(timestamp: int) -> str:
    return datetime.fromtimestamp(timestamp, UTC).strftime("%Y-%m-%dT%H:%M:%S.000000Z")
