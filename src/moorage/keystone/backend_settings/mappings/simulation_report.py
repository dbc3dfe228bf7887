"""Format a simulated login for people and for programs. The lines quote claims, so pass them through `printable`."""

from collections.abc import Iterator, Mapping
from typing import Any

from moorage.core.meta import JsonObject
from moorage.keystone.mapping.engine import Mapped, RuleTrace

from .simulation import Simulation


def simulation_json(simulation: Simulation) -> JsonObject:
    mapped = simulation.mapped
    failure = mapped.failure
    return {
        "matched": list(mapped.matched),
        "user": mapped.user,
        "group_ids": list(mapped.group_ids),
        "group_names": list(mapped.group_names),
        "projects": list(mapped.projects),
        "error": {"code": failure.code, "message": failure.message} if failure else None,
        "rules": [_rule_json(rule) for rule in mapped.rules],
        "claims": dict(simulation.claims),
        "notes": list(simulation.notes),
    }


def _rule_json(rule: RuleTrace) -> JsonObject:
    remote = [
        {"index": item.index, "type": item.type, "matched": item.matched, "why": item.why, "value": item.value}
        for item in rule.remote
    ]
    return {"index": rule.index, "matched": rule.matched, "remote": remote}


def rule_lines(simulation: Simulation) -> Iterator[str]:
    for rule in simulation.mapped.rules:
        yield f"rule {rule.index}: {'matches' if rule.matched else 'does not match'}"
        for item in rule.remote:
            mark = "yes" if item.matched else "no"
            value = "" if item.value is None else f" = {item.value!r}"
            yield f"  {mark:3} remote[{item.index}] {item.type}{value}: {item.why}"
    for note in simulation.notes:
        yield f"note: {note}"


def simulation_lines(simulation: Simulation) -> Iterator[str]:
    mapped = simulation.mapped

    yield from rule_lines(simulation)
    if mapped.failure:
        yield f"no login: {mapped.failure.code}: {mapped.failure.message}"
    else:
        yield from _identity(mapped, simulation.domain)


def _identity(mapped: Mapped, domain: str) -> Iterator[str]:
    user = mapped.user
    where = _domain(user.get("domain")) or domain or "of the identity provider"
    yield f"user: {user.get('name') or user.get('id')} ({user['type']}), domain {where}"
    if user["type"] == "ephemeral" and (unique_id := user.get("id") or user.get("name")):
        yield f"unique ID: {unique_id} (logins with the same one share an account)"
    if mapped.ignored:
        yield f"note: {len(mapped.ignored)} more users were given and are ignored: the first counts"
    groups = dict.fromkeys(f"{group['name']} in domain {_domain(group['domain'])}" for group in mapped.group_names)
    yield f"groups: {', '.join([*groups, *(f'id {item}' for item in mapped.group_ids)]) or 'none'}"
    for project in mapped.projects:
        roles = ", ".join(role["name"] for role in project.get("roles", ())) or "no role"
        place = f" in domain {_domain(project['domain'])}" if project.get("domain") else ""
        yield f"project: {project['name']}{place}: {roles}"


def _domain(domain: Mapping[str, Any] | None) -> str:
    return str((domain or {}).get("name") or (domain or {}).get("id") or "")
