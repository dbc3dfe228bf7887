"""Read an identity provider's users and their direct project roles, without a request per user."""

from collections.abc import Mapping, Sequence

from moorage.core.meta import JsonObject
from moorage.keystone.mapping.direct_roles import DirectRole, direct_role, role_holders, user_queries
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.federation_models import IdentityProvider


async def objects_by_id(identity: Identity, collection: str) -> dict[str, JsonObject]:
    return {item["id"]: item for item in await identity.pages(f"/{collection}", collection, {})}


async def list_users(
    identity: Identity,
    provider: IdentityProvider,
    rules: Sequence[JsonObject],
    domains: Mapping[str, JsonObject],
    **filters: str,
) -> list[JsonObject]:
    """List a provider's users in every domain that its rules can reach. A user may appear more than once."""
    listed = []
    for query in user_queries(provider.id, provider.domain_id, rules, domains):
        listed += await identity.pages("/users", "users", query | filters)
    return listed


async def project_roles_of_users(
    identity: Identity, provider: IdentityProvider, rules: Sequence[JsonObject]
) -> list[DirectRole]:
    """List the project roles that a provider's users hold directly.

    Raises IdentityError if any list cannot be read in full.
    """
    domains = await objects_by_id(identity, "domains")
    listed = await list_users(identity, provider, rules, domains)
    if not listed:
        return []

    # With include_names, Keystone would look up every directory user of the cloud.
    assignments = await identity.access.assignments()
    users = role_holders(listed, assignments)
    held = [item for item in assignments if item.get("user", {}).get("id") in users and "project" in item["scope"]]
    if not held:
        return []

    known = domains | users | await objects_by_id(identity, "roles") | await objects_by_id(identity, "projects")
    return sorted(direct_role(item, known) for item in held)
