"""Check role assignments, trusts and application credentials."""

import shlex
from collections import Counter
from collections.abc import Iterator

from moorage.core.meta import JsonObject
from moorage.keystone.audit import findings
from moorage.keystone.audit.snapshot import Collection, Snapshot, is_admin_role
from moorage.keystone.mapping.direct_roles import direct_role
from moorage.openstack.audit.findings import Finding, Repair
from moorage.openstack.identity.directory import is_mapped_id


def check(snapshot: Snapshot) -> Iterator[Finding]:
    yield from _trusts(snapshot)
    yield from _forbidden_trusts(snapshot)
    yield from _credentials(snapshot)
    yield from _directory_administrators(snapshot)
    yield from _missing_actors(snapshot)


def _trusts(snapshot: Snapshot) -> Iterator[Finding]:
    for trust in snapshot.trusts:
        if not trust.get("expires_at") and any(map(is_admin_role, trust.get("roles", ()))):
            trustor = snapshot.administrators[trust["trustor_user_id"]]
            why = f"user {trust['trustee_user_id']} holds the admin role of {trustor} for ever"
            yield findings.ADMIN_TRUST_NEVER_EXPIRES.found(f"trust {trust['id']}", why)


def _forbidden_trusts(snapshot: Snapshot) -> Iterator[Finding]:
    trusts = snapshot.forbidden_trusts
    for id, trust in trusts.items.items():
        if _has_lost_its_origin(trust, trusts):
            continue

        place = f"on project {trust['project_id']}" if trust.get("project_id") else "without a project"
        why = f"user {trust['trustee_user_id']} acts for user {trust['trustor_user_id']} {place}"
        repair = None if trust.get("redelegated_trust_id") else _deletion("trust", id)
        yield findings.TRUST_REMAINS.found(f"trust {id}", why, repair)

    for credential in snapshot.trust_credentials:
        id = credential["id"]
        why = f"belongs to user {credential['user']}, and was created under trust {credential['trust']}"
        yield findings.TRUST_CREDENTIAL_REMAINS.found(f"EC2 credential {id}", why, _deletion("credential", id))


def _has_lost_its_origin(trust: JsonObject, trusts: Collection[JsonObject]) -> bool:
    """Whether a trust from which this one was redelegated is known to be gone.

    Keystone refuses a redelegated trust once any trust above it is gone, but may still list it.
    """
    while parent := trust.get("redelegated_trust_id"):
        if trusts.lacks(parent):
            return True
        trust = trusts.items.get(parent, {})

    return False


def _deletion(kind: str, id: str) -> Repair:
    return Repair("Once nothing needs it, delete it", f"delete-{kind}", (f"openstack {kind} delete {shlex.quote(id)}",))


def _credentials(snapshot: Snapshot) -> Iterator[Finding]:
    for user_id, credentials in snapshot.credentials.items():
        for credential in credentials:
            if credential.get("unrestricted") and not credential.get("expires_at"):
                owner = snapshot.administrators[user_id]
                why = f"{credential['name']}, of the administrator {owner}, can create further credentials for ever"
                yield findings.UNRESTRICTED_CREDENTIAL_NEVER_EXPIRES.found(
                    f"application credential {credential['id']}", why
                )


def _directory_administrators(snapshot: Snapshot) -> Iterator[Finding]:
    """Report directory users who hold the admin role directly.

    Federated users have IDs of the same form, but are left out because they have findings of their own.
    """
    federated_domains = {item.get("domain_id") for item in snapshot.providers.items.values()} - snapshot.configs.keys()
    for assignment in snapshot.assignments:
        user = assignment.get("user", {})
        if not user.get("name") or not is_admin_role(assignment["role"]):
            continue

        domain = user.get("domain", {}).get("id")
        is_federated = user["id"] in snapshot.federated_users or domain in federated_domains
        if is_mapped_id(user["id"]) and not is_federated:
            held = direct_role(assignment, {})
            why = f"{held} stays until it is removed: {held.removal}"
            yield findings.DIRECTORY_USER_HAS_ADMIN.found(f"user {user['id']}", why)


def _missing_actors(snapshot: Snapshot) -> Iterator[Finding]:
    """Report the users and groups that have role assignments although Keystone cannot find them.

    Keystone gives an empty name to a user or group that it cannot find.
    """
    counts = Counter(
        f"{kind} {assignment[kind]['id']}"
        for assignment in snapshot.assignments
        for kind in ("user", "group")
        if kind in assignment and assignment[kind].get("name") == ""
    )
    for actor, count in counts.items():
        why = (
            f"Keystone cannot find it, but it has {count} role assignment{'' if count == 1 else 's'},"
            " which a namesake may inherit"
        )
        yield findings.ASSIGNMENT_ACTOR_MISSING.found(actor, why)
