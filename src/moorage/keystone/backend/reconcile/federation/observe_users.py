"""Read an identity provider's users and their access, without a request per user."""

import asyncio
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from hashlib import sha256

from moorage.core.meta import JsonObject
from moorage.keystone.backend_settings.federation.desired import same_rules
from moorage.keystone.backend_settings.mappings.exported import NOBODY
from moorage.keystone.mapping.direct_roles import DirectRole, direct_role, role_holders, user_queries
from moorage.openstack.identity.client import Identity, NotFound
from moorage.openstack.identity.directory import is_local_id
from moorage.openstack.identity.federation_models import IdentityProvider
from moorage.openstack.identity.requests import quoted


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


async def served_by_others(
    identity: Identity, users: Mapping[str, JsonObject], provider: str, protocols: Collection[str]
) -> set[str]:
    """Return the IDs of the users who can also log in through another provider, or another protocol of this one."""
    domains = sorted({user["domain_id"] for user in users.values()})
    if not domains:
        return set()

    served: set[str] = set()
    for other in (item for item in await identity.federation.providers() if item.enabled):
        for protocol in await identity.federation.protocols(other.id):
            if other.id == provider and protocol.id in protocols:
                continue

            queries = ({"idp_id": other.id, "protocol_id": protocol.id, "domain_id": id} for id in domains)
            listed = {user["id"] for query in queries for user in await identity.pages("/users", "users", query)}
            if listed & users.keys() and await _admits_anyone(identity, protocol.mapping_id):
                served |= listed & users.keys()
    return served


async def _admits_anyone(identity: Identity, mapping_id: str) -> bool:
    mapping = await identity.federation.mapping(mapping_id)
    return mapping is not None and not same_rules(mapping.rules, NOBODY)


async def lasting_memberships(
    identity: Identity, users: Collection[str], assignments: Sequence[JsonObject]
) -> dict[str, set[str]]:
    """Return, by user, the groups with roles that someone added them to. A membership from a login is left out.

    This takes a request for each user or for each group, whichever are fewer.
    """
    # A directory's groups have only its own users.
    groups = {item["group"]["id"] for item in assignments if "group" in item and is_local_id(item["group"]["id"])}

    async def groups_of(user: str) -> list[tuple[str, str]]:
        listed = await _items(identity, f"/users/{quoted(user)}/groups", "groups")
        return [(user, group["id"]) for group in listed if not group.get("membership_expires_at")]

    async def members_of(group: str) -> list[tuple[str, str]]:
        return [(user["id"], group) for user in await _items(identity, f"/groups/{quoted(group)}/users", "users")]

    requests = map(groups_of, users) if len(users) < len(groups) else map(members_of, groups)
    found = defaultdict(set)
    for pairs in await asyncio.gather(*requests):
        for user, group in pairs:
            if user in users and group in groups:
                found[user].add(group)
    return dict(found)


async def keys_through_trusts(identity: Identity, trustees: Collection[str]) -> list[str]:
    """Return the IDs of the EC2 keys that these users created with a trust from anyone else."""
    trusts_by_owner = defaultdict(set)
    for trust in await identity.pages("/OS-TRUST/trusts", "trusts", {}) if trustees else ():
        if trust["trustee_user_id"] in trustees and trust["trustor_user_id"] not in trustees:
            owner = trust["trustor_user_id" if trust["impersonation"] else "trustee_user_id"]
            trusts_by_owner[owner].add(trust["id"])

    ids = []
    for owner, trusts in sorted(trusts_by_owner.items()):
        keys = await _items(identity, f"/users/{quoted(owner)}/credentials/OS-EC2", "credentials")
        ids += [sha256(key["access"].encode()).hexdigest() for key in keys if key.get("trust_id") in trusts]
    return ids


async def _items(identity: Identity, path: str, collection: str) -> list[JsonObject]:
    """List what belongs to a user or group. One that does not exist has nothing."""
    try:
        return await identity.pages(path, collection, {})
    except NotFound:
        return []
