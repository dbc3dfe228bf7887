"""Find mapping rules that lead to the admin role. By default, that role on any project administers the whole cloud."""

from collections.abc import Iterator

from moorage.keystone.audit import findings
from moorage.keystone.audit.rules import Rule
from moorage.keystone.audit.snapshot import GroupRef, Snapshot
from moorage.keystone.mapping.dangers import Choice, Kind, open_choices, selects_users
from moorage.keystone.mapping.rules import PROJECTS_JSON
from moorage.openstack.audit.findings import Finding


def check(snapshot: Snapshot, rule: Rule) -> Iterator[Finding]:
    is_for_everyone = not any(map(selects_users, rule.remote))
    for grant in fixed_grants(snapshot, rule) if is_for_everyone else ():
        yield findings.RULE_GRANTS_ADMIN.found(rule.label, f"every user of the provider {grant}")

    for why, reaches_admin in _claimed_grants(snapshot, rule):
        kind = findings.RULE_GRANTS_ADMIN if reaches_admin and is_for_everyone else findings.RULE_CLAIM_UNRESTRICTED
        yield kind.found(rule.label, why)


def fixed_grants(snapshot: Snapshot, rule: Rule) -> Iterator[str]:
    if "admin" in map(str.lower, rule.role_names()):
        yield "gets the admin role on a project"

    for group in rule.groups(snapshot):
        if any(_is_same(group, other) for other in snapshot.admin_groups):
            yield f"joins group {group.id or group.name}, which has the admin role"

    for user in (local["user"] for local in rule.local if local.get("user", {}).get("type") == "local"):
        domain = snapshot.domain_name(snapshot.domain_id(user.get("domain", {})) or "")
        for id, name in snapshot.administrators.items():
            if user.get("id") == id or f"{user.get('name')}@{domain}".lower() == name.lower():
                yield f"logs in as the administrator {name}"


def _claimed_grants(snapshot: Snapshot, rule: Rule) -> Iterator[tuple[str, bool]]:
    """Yield each choice that a claim has, and whether it includes an admin role that is not meant for the provider."""
    choices = list(open_choices(rule.to_wire()))
    if role := next((choice for choice in choices if choice.kind is Kind.ROLE), None):
        yield role.risk(), True
    if any(PROJECTS_JSON in local for local in rule.local):  # meant for a claim that the provider's owner computes
        yield "the claim in projects_json can name any project and role, including admin", False

    for choice in choices:
        if choice.kind is Kind.GROUP:
            yield from _claimed_groups(snapshot, rule, choice)


def _claimed_groups(snapshot: Snapshot, rule: Rule, choice: Choice) -> Iterator[tuple[str, bool]]:
    if choice.domain is None:
        reached = [group for group in snapshot.admin_groups if choice.can_be(group.id)]
        yield f"{choice.risk()}{_including(reached)}", bool(reached)
        return

    id = snapshot.domain_id(choice.domain)
    in_domain = [group for group in snapshot.admin_groups if choice.is_any_domain or group.domain_id == id]
    reached = [group for group in in_domain if choice.can_be(group.name)]
    if not (reached or choice.reaches_default_domain or id == "default"):
        return

    # An administrators' group in the provider's own domain usually exists for this very purpose.
    own = {provider.get("domain_id") for provider in snapshot.providers_of(rule.mapping)} - {"default"}
    why = f"{choice.risk(snapshot.domain_name(id) if id else '')}{_including(reached)}"
    yield why, any(group.domain_id not in own for group in reached)


def _including(groups: list[GroupRef]) -> str:
    return f", including {min(group.name or group.id for group in groups)}, which has the admin role" if groups else ""


def _is_same(named: GroupRef, group: GroupRef) -> bool:
    if named.id:
        return named.id == group.id
    return named.domain_id == group.domain_id and named.name.lower() == group.name.lower()
