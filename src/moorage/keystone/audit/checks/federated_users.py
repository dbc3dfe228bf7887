"""Find the roles and credentials that federated users keep, whatever their identity provider says about them."""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject
from moorage.keystone.audit import findings
from moorage.keystone.audit.rules import rules_of_provider
from moorage.keystone.audit.snapshot import Credential, Snapshot
from moorage.keystone.mapping.direct_roles import DirectRole, possible_sources
from moorage.keystone.mapping.rules import revokes_roles, with_project_domains
from moorage.openstack.audit.findings import Finding

_SHOWN: Final = 5


class _Source(NamedTuple):
    """One rule of a provider, in the form that `possible_sources` takes."""

    label: str
    rules: list[JsonObject]
    names_roles: bool
    revokes: bool


def check(snapshot: Snapshot) -> Iterator[Finding]:
    sources = {id: list(_sources(snapshot, id)) for id in snapshot.providers.items}
    granted: dict[str, list[DirectRole]] = {}

    for user in snapshot.federated_users.values():
        own = [source for id in user.providers for source in sources[id]]
        revokes = any(source.revokes for source in own)
        for held in user.roles:
            labels = {source.label for source in own if any(possible_sources(source.rules, held))}
            for label in labels:
                granted.setdefault(label, []).append(held)
            yield from _role(snapshot, held, has_rule=bool(labels), revokes=revokes)

        yield from _credentials(user.roles, user.credentials)

    for id, provider in snapshot.providers.items.items():
        for source in sources[id] if provider.get("enabled") else ():
            if source.names_roles and not source.revokes:
                yield _permanent(source.label, granted.get(source.label, []))


def _sources(snapshot: Snapshot, provider: str) -> Iterator[_Source]:
    domain = snapshot.domain_name(snapshot.providers.items[provider].get("domain_id") or "")
    for rule in rules_of_provider(snapshot, provider):
        version = snapshot.mappings.items[rule.mapping].get("schema_version") or ""
        rules = with_project_domains([rule.to_wire()], version, domain)
        yield _Source(rule.label, rules, bool(rule.roles()), revokes_roles(version))


def _role(snapshot: Snapshot, held: DirectRole, *, has_rule: bool, revokes: bool) -> Iterator[Finding]:
    user = f"user {held.user.id}"
    is_revoked = revokes and held.scope == "project"
    if is_revoked and held.inherited:
        why = f"mapping schema 3.0 fails to remove the {held}: {held.removal}"
        yield findings.INHERITED_ROLE_BLOCKS_LOGIN.found(user, why)

    until = "a successful login does not grant it" if is_revoked and not held.inherited else "it is removed"
    why = f"{held} stays until {until}: {held.removal}"

    saw_enough = snapshot.has_all_routes and snapshot.mappings.is_complete and bool(held.target.name)
    lacks_rule = held.scope == "project" and saw_enough and not has_rule
    if held.role.id in snapshot.admin_roles:
        kind = findings.FEDERATED_ADMIN_WITHOUT_RULE if lacks_rule else findings.FEDERATED_USER_HAS_ADMIN
        yield kind.found(user, why)
    elif lacks_rule:
        yield findings.FEDERATED_ROLE_WITHOUT_RULE.found(user, why)


def _permanent(label: str, granted: Sequence[DirectRole]) -> Finding:
    why = "users keep the roles in its projects after they stop matching it"
    if granted:
        why += f"; it may have granted {join_limited(sorted(granted), _SHOWN)}"
    return findings.RULE_ROLES_PERMANENT.found(label, why)


def _credentials(roles: Sequence[DirectRole], credentials: Sequence[Credential]) -> Iterator[Finding]:
    """Report the credentials through which a federated user can use direct roles without logging in.

    An inherited role may reach any project, because the audit does not read the project tree.
    """
    kinds = Counter(
        credential.kind
        for credential in credentials
        if any(held.inherited or held.target.id == credential.project for held in roles)
    )
    if kinds:
        user = roles[0].user
        counts = ", ".join(f"{count} {kind}{'' if count == 1 else 's'}" for kind, count in sorted(kinds.items()))
        why = f"{user} can use direct roles without logging in at the provider, through {counts}"
        yield findings.FEDERATED_CREDENTIAL_ON_DIRECT_ROLE.found(f"user {user.id}", why)
