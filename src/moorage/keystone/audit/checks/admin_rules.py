"""Find mapping rules that lead to the admin role. By default, that role on any project administers the whole cloud."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from moorage.core.meta import JsonObject
from moorage.keystone.audit import findings
from moorage.keystone.audit.rules import Rule
from moorage.keystone.audit.snapshot import GroupRef, Snapshot
from moorage.keystone.mapping.matching import NotAPattern, compiled
from moorage.keystone.mapping.rules import PROJECTS_JSON
from moorage.openstack.audit.findings import Finding

_SAME_FOR_ALL: Final = re.compile(r"(?i).*[-_](iss|aud|azp|idp|identity[-_]provider|email[-_]verified)")
"""Claims that do not distinguish the users of a provider."""
_ARBITRARY_VALUES: Final = ("zq7xj", "k4@w.v")
"""An expression that matches one of these restricts nothing. They are too short to backtrack on."""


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
    if any(_can_be(rule, role, "admin") for role in rule.roles()):
        yield "a claim can name any role, including admin", True
    if any(PROJECTS_JSON in local for local in rule.local):  # meant for a claim that the provider's owner computes
        yield "the claim in projects_json can name any project and role, including admin", False

    for local in rule.local:
        group = local.get("group", {})
        for text in (group.get("id", ""), local.get("group_ids", "")):
            if _can_be(rule, text, ""):
                reached = [item for item in snapshot.admin_groups if _can_be(rule, text, item.id)]
                yield f"a claim can name any group by its ID{_including(reached)}", bool(reached)

        for text, holder in ((group.get("name", ""), group), (local.get("groups", ""), local)):
            if _can_be(rule, text, ""):
                yield from _claimed_groups(snapshot, rule, text, holder.get("domain", {}))


def _claimed_groups(snapshot: Snapshot, rule: Rule, text: str, domain: JsonObject) -> Iterator[tuple[str, bool]]:
    id = snapshot.domain_id(domain)
    is_any_domain = any(_can_be(rule, value, "") for value in domain.values())
    in_domain = [group for group in snapshot.admin_groups if is_any_domain or group.domain_id == id]
    reached = [group for group in in_domain if _can_be(rule, text, group.name)]
    if not (reached or is_any_domain or id == "default"):
        return

    # An administrators' group in the provider's own domain usually exists for this very purpose.
    own = {provider.get("domain_id") for provider in snapshot.providers_of(rule.mapping)} - {"default"}
    where = f"domain {snapshot.domain_name(id)}" if id else "any domain"
    why = f"a claim can name any group of {where}{_including(reached)}"
    yield why, any(group.domain_id not in own for group in reached)


def _including(groups: list[GroupRef]) -> str:
    return f", including {min(group.name or group.id for group in groups)}, which has the admin role" if groups else ""


def _is_same(named: GroupRef, group: GroupRef) -> bool:
    if named.id:
        return named.id == group.id
    return named.domain_id == group.domain_id and named.name.lower() == group.name.lower()


def selects_users(entry: JsonObject) -> bool:
    """Whether a remote entry limits its rule to certain users.

    Only `any_one_of` can do that. A whitelist only filters a claim's values, and `not_any_of` admits everyone else.
    """
    return _restricts(entry, "any_one_of") and not _SAME_FOR_ALL.fullmatch(entry["type"])


def _can_be(rule: Rule, text: str, value: str) -> bool:
    """Whether the text comes from a claim that has no list of allowed values, and does not exclude this one."""
    source = rule.source_of(text)
    return source is not None and not _restricts(source, "whitelist") and value not in source.get("blacklist", ())


def _restricts(entry: JsonObject, name: str) -> bool:
    patterns = entry.get(name, ()) if entry.get("regex") else ()
    try:
        matches = (compiled(str(pattern)).search(value) for pattern in patterns for value in _ARBITRARY_VALUES)
        return name in entry and not any(matches)
    except NotAPattern:
        return True
