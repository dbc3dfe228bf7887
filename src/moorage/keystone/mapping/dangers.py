"""Find the choices of a mapping rule that a claim makes without a limit. Admission and the audit share these tests."""

import re
from collections.abc import Iterator, Sequence
from enum import Enum, auto
from typing import Final, NamedTuple

from moorage.core.meta import JsonObject

from .direct_roles import can_become
from .matching import NotAPattern, compiled
from .rules import value_entries

_PLACEHOLDER: Final = re.compile(r"\{([0-9]{0,4})\}")
_SAME_FOR_ALL: Final = re.compile(r"(?i).*[-_](iss|aud|azp|idp|identity[-_]provider|email[-_]verified)")
"""Claims that do not distinguish the users of a provider."""
_ARBITRARY_VALUES: Final = ("zq7xj", "k4@w.v")
"""An expression that matches one of these restricts nothing. They are too short to backtrack on."""
_ADMIN: Final = "admin"


class Kind(Enum):
    USER = auto()
    GROUP = auto()
    ROLE = auto()


class Choice(NamedTuple):
    """A text of a local entry that a claim fills with any value.

    Args:
        path: the place of the text below the rule, with the field names of Keystone.
        sources: the remote entries that fill it.
        domain: the domain in which Keystone looks the name up. It is None for an ID or a role.
        is_any_domain: whether a claim chooses that domain too.
    """

    kind: Kind
    path: str
    text: str
    sources: tuple[JsonObject, ...]
    domain: JsonObject | None = None
    is_any_domain: bool = False

    @property
    def reaches_default_domain(self) -> bool:
        """Whether it can name an object of the domain that has the administrator and the service accounts."""
        if self.domain is None or self.is_any_domain:
            return True
        return str(self.domain.get("id") or self.domain.get("name")).lower() == "default"

    def can_be(self, value: str) -> bool:
        return not any(value in source.get("blacklist", ()) for source in self.sources)

    def risk(self, domain_name: str = "") -> str:
        """Describe the choice. `domain_name` is the name of a domain that the rule names by its ID."""
        if self.kind is Kind.ROLE:
            return "a claim can name any role, including admin"
        if self.kind is Kind.USER and self.domain is None:
            return "the provider can log in as any user whose ID it asserts"
        if self.kind is Kind.USER:
            return "the provider can log in as any user of the Default domain, including admin and the service users"
        if self.domain is None:
            return "a claim can name any group by its ID"

        label = domain_name or self.domain.get("name") or self.domain.get("id")
        return f"a claim can name any group of {'any domain' if self.is_any_domain else f'domain {label}'}"


def open_choices(rule: JsonObject) -> Iterator[Choice]:
    """Yield the local users, groups and roles that a claim can choose freely. The rule is in Keystone's format."""
    for index, local in enumerate(rule["local"]):
        path = f"local[{index}]"
        user = local.get("user", {})
        if user.get("type") == "local":
            yield from _user(rule, f"{path}.user", user)

        group = local.get("group", {})
        yield from _claimed(rule, Kind.GROUP, f"{path}.group.id", group.get("id"))
        yield from _claimed(rule, Kind.GROUP, f"{path}.group_ids", local.get("group_ids"))
        yield from _claimed(rule, Kind.GROUP, f"{path}.group.name", group.get("name"), group.get("domain", {}))
        yield from _claimed(rule, Kind.GROUP, f"{path}.groups", local.get("groups"), local.get("domain", {}))

        for number, project in enumerate(local.get("projects", ())):
            for role in project["roles"]:
                choices = _claimed(rule, Kind.ROLE, f"{path}.projects[{number}].roles", role["name"])
                yield from (choice for choice in choices if choice.can_be(_ADMIN))


def _user(rule: JsonObject, path: str, user: JsonObject) -> Iterator[Choice]:
    """Keystone looks a local user up by ID if the rule has one, and ignores the name."""
    if user.get("id"):
        return _claimed(rule, Kind.USER, f"{path}.id", user["id"])
    return _claimed(rule, Kind.USER, f"{path}.name", user.get("name"), user.get("domain", {}))


def _claimed(
    rule: JsonObject, kind: Kind, path: str, text: str | None, domain: JsonObject | None = None
) -> Iterator[Choice]:
    if text and (sources := _open_sources(rule, kind, text)):
        is_any_domain = any(_open_sources(rule, kind, str(value)) for value in (domain or {}).values())
        yield Choice(kind, path, text, sources, domain, is_any_domain)


def _open_sources(rule: JsonObject, kind: Kind, text: str) -> tuple[JsonObject, ...]:
    """Return the entries without a list of values that fill the text.

    A prefix or suffix, as in `sso-{0}`, keeps a claim away from the cloud's own names, unless it is part of `admin`.
    """
    if not can_become(text, _ADMIN):
        return ()

    entries = value_entries(rule)
    indexes = (int(index or 0) for index in _PLACEHOLDER.findall(text))
    sources = (entries[index] for index in indexes if index < len(entries))
    return tuple(source for source in sources if not _lists_values(rule, kind, source))


def _lists_values(rule: JsonObject, kind: Kind, source: JsonObject) -> bool:
    if kind is not Kind.USER:
        return _restricts(source, "whitelist", _ARBITRARY_VALUES)

    # A user has one name, so a condition on the same claim limits it too.
    conditions = (entry for entry in rule["remote"] if entry["type"] == source["type"])
    return _restricts(source, "whitelist", [_ADMIN]) or any(
        _restricts(entry, "any_one_of", [_ADMIN]) for entry in conditions
    )


def selects_users(entry: JsonObject) -> bool:
    """Whether a remote entry limits its rule to certain users.

    Only `any_one_of` can do that. A whitelist only filters a claim's values, and `not_any_of` admits everyone else.
    """
    return _restricts(entry, "any_one_of", _ARBITRARY_VALUES) and not _SAME_FOR_ALL.fullmatch(entry["type"])


def _restricts(entry: JsonObject, name: str, unwanted: Sequence[str]) -> bool:
    """Whether the entry has this list, and no expression in it is wide enough to match an unwanted value."""
    patterns = entry.get(name, ()) if entry.get("regex") else ()
    try:
        matches = (compiled(str(pattern)).search(value) for pattern in patterns for value in unwanted)
        return name in entry and not any(matches)
    except NotAPattern:
        return True
