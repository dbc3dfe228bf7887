"""Refuse the rules with which a provider's claim can reach the cloud's own accounts, groups or admin role."""

from collections.abc import Iterator

from moorage.core.meta import JsonObject
from moorage.keystone.mapping.dangers import Choice, Kind, open_choices, selects_users
from moorage.keystone.mapping.references import Reference, references_in
from moorage.keystone.mapping.rules import ALLOWING_LISTS, ANY_VALUE, LISTS, keystone_rules
from moorage.keystone.roles.assignments import assignments_of
from moorage.keystone.types.backend import Spec
from moorage.keystone.types.federation import MappingLocal
from moorage.schema.fielderror import FieldError, invalid
from moorage.schema.review import Finding


def check(spec: Spec) -> Iterator[Finding]:
    yield from _empty_lists(spec)

    for number, rule in enumerate(keystone_rules(spec.mappings)):
        path = f"spec.mappings[{number}]"
        yield from (_finding(path, choice) for choice in open_choices(rule) if choice.reaches_default_domain)

        if _gives_admin(spec, rule) and not any(map(selects_users, rule["remote"])):
            yield f"{path}.remote: no anyOneOf selects users, so every user of the provider gets the admin role"


def _empty_lists(spec: Spec) -> Iterator[FieldError]:
    """Refuse an empty list of allowed values. It reads as "nobody", but is left out, so it would admit everyone."""
    for number, rule in enumerate(spec.mappings or ()):
        for index, entry in enumerate(rule.remote):
            is_unconditional = not any(getattr(entry, name) for name in LISTS)

            for name in ALLOWING_LISTS:
                if is_unconditional and getattr(entry, name) is not None:
                    path = f"spec.mappings[{number}].remote[{index}].{entry.alias_of(name)}"
                    fix = f'To allow nobody, delete the rule. To allow all, write regex: true and ["{ANY_VALUE}"]'
                    yield invalid(path, "[]", f"an empty list would allow every value. {fix}")


def refusals(spec: Spec) -> list[FieldError]:
    """Return the errors that a new backend would get. A stored rule keeps running in spite of them."""
    return [finding for finding in check(spec) if isinstance(finding, FieldError)]


def _finding(rule_path: str, choice: Choice) -> Finding:
    """Refuse a choice that nothing limits. A whitelist that keeps any group or role is explicit, so it only warns."""
    path = f"{rule_path}.{choice.path}".replace("group_ids", MappingLocal.alias_of("group_ids"))
    claim = choice.sources[0]["type"]

    if choice.kind is Kind.USER:
        entry = f"{{type: {claim}, anyOneOf: [alice, bob]}}"
        fix = f"add a further entry to the rule's remote that lists the users, as in {entry}"
    elif all("whitelist" in source for source in choice.sources):
        return f"{path}: {choice.risk()}, because the whitelist of {claim} keeps any value"
    else:
        fix = (
            f"list the allowed values, as in {{type: {claim}, whitelist: [staff]}}."
            f' To allow all, write regex: true and whitelist: ["{ANY_VALUE}"]'
        )
    return invalid(path, choice.text, f"{choice.risk()}: {fix}")


def _gives_admin(spec: Spec, rule: JsonObject) -> bool:
    admin_groups = {item.group for item in assignments_of(spec) if item.role.lower() == "admin"}
    own_domain = Reference("domain", name=spec.domain.name)

    for reference in references_in(rule["local"]):
        is_own_group = reference.kind == "group" and reference.domain == own_domain
        if is_own_group and reference.name in admin_groups:
            return True
        if reference.kind == "role" and reference.name.lower() == "admin":
            return True
    return False
