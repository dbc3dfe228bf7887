"""Find the groups that a single sign-on login can join. Only the provider knows who their members are."""

from collections.abc import Iterator

from moorage.core.meta import JsonObject
from moorage.keystone.audit.canary import MAPPINGS, PROVIDERS
from moorage.keystone.mapping.direct_roles import Named, can_become, can_name
from moorage.keystone.mapping.rules import value_entries
from moorage.openstack.identity.directory import is_mapped_id
from moorage.openstack.identity.requests import quoted

from .facts import Facts
from .model import MAPPED
from .reading import Reading


def mark_mapped_groups(reading: Reading, facts: Facts) -> None:
    """If the rules cannot be read, each of Keystone's own groups may be mapped."""
    own = {id: group for id, group in facts.groups.items() if group and not is_mapped_id(id)}
    if not own:
        return

    known_gaps = len(reading.gaps)
    rules = [*_rules_in_use(reading)]
    is_unknown = len(reading.gaps) > known_gaps

    for id, group in own.items():
        domain = Named(facts.domain_name(group["domain_id"]), group["domain_id"])
        has_guests = any(member.expires_at for member in facts.members.get(id, ()))
        if is_unknown or has_guests or any(_leads_to(rule, group, domain) for rule in rules):
            facts.group_states.setdefault(id, MAPPED)


def _rules_in_use(reading: Reading) -> Iterator[JsonObject]:
    in_use = set()
    for provider in reading.items("identity providers", PROVIDERS):
        if provider.get("enabled", True):
            path = f"{PROVIDERS}/{quoted(provider['id'])}/protocols"
            in_use |= {item["mapping_id"] for item in reading.items(f"protocols of {provider['id']}", path)}

    for mapping in reading.items("mappings", MAPPINGS) if in_use else ():
        yield from mapping["rules"] if mapping["id"] in in_use else ()


def _leads_to(rule: JsonObject, group: JsonObject, domain: Named) -> bool:
    for local in rule["local"]:
        single = local.get("group", {})
        if any(_can_be(rule, text, group["id"]) for text in (single.get("id"), local.get("group_ids"))):
            return True

        for text, part in ((single.get("name"), single), (local.get("groups"), local)):
            if _can_be(rule, text, group["name"]) and ("domain" not in part or can_name(part["domain"], domain)):
                return True
    return False


def _can_be(rule: JsonObject, text: str | None, value: str) -> bool:
    """Whether a local entry's text can give this value, alone or in a list."""
    if not text:
        return False
    if text.startswith(("[", "JSON:")):
        return value in text or "{" in text

    for index, source in enumerate(value_entries(rule)):
        if text == f"{{{index}}}" and "whitelist" in source and not source.get("regex"):
            return value.casefold() in map(str.casefold, source["whitelist"])
    return any(can_become(part, value) for part in text.split(";"))
