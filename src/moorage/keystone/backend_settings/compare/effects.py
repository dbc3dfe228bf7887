"""Classify what a change of an LDAP configuration, of a provider's settings or of mapping rules may do to users.

The result is conservative: an effect is omitted only if the settings alone rule it out.
"""

import json
import math
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from enum import StrEnum
from typing import Any, Final, NamedTuple

from moorage.core.meta import JsonObject
from moorage.keystone.backend_settings.ldap.stored import effective_options
from moorage.keystone.mapping.rules import (
    ANY_VALUE,
    LISTS,
    PROJECTS_JSON,
    revokes_roles,
    sets_projects,
    value_entries,
    with_project_domains,
)

from .edits import id_source, source_edits


class Effect(StrEnum):
    WIDENS_ACCESS = "widens access"
    CUTS_ACCESS = "cuts access"
    CHANGES_USER_IDS = "changes user IDs"
    RENAMES_PROJECT = "renames project"


_NONE: Final[frozenset[Effect]] = frozenset()
_WIDENS: Final = frozenset({Effect.WIDENS_ACCESS})
_CUTS: Final = frozenset({Effect.CUTS_ACCESS})
_NEW_IDS: Final = frozenset({Effect.CHANGES_USER_IDS})
_SELECTS_ENTRIES: Final = re.compile(
    r"driver|user|alias_dereferencing|chase_referrals|user_enabled_.*|group_member.*"
    r"|(user|group)_(objectclass|name_attribute|attribute_ignore)"
)
_ADMITS_SAME_USERS: Final = re.compile(
    r"clientSecret.*|sp\..*|sessionType|stateInputHeaders|forwardAttributes|endpoints\.endSessionEndpoint"
)
_PLACEHOLDER: Final = re.compile(r"\{\d{1,3}\}")


# --- LDAP


def of_config(old: JsonObject | None, new: JsonObject | None) -> frozenset[Effect]:
    """Compare two `config` members of the domain configuration API. None means that there is no configuration."""
    if not old or not new:
        return of_access(widens=bool(new), cuts=bool(old))

    before = effective_options(old)
    after = effective_options(new)
    return _NONE.union(*(of_option(name, before, after) for name in before | after))


def of_option(name: str, before: Mapping[str, str], after: Mapping[str, str]) -> frozenset[Effect]:
    """Compare one option in two results of `effective_options`."""
    old, new = before.get(name, ""), after.get(name, "")
    if old == new:
        return _NONE
    if name.endswith("_id_attribute"):
        return {"user_id_attribute": _NEW_IDS, "group_id_attribute": _CUTS}.get(name, _NONE)
    if name in ("user_filter", "group_filter"):
        return of_access(widens=not _implies(new, old), cuts=not _implies(old, new))
    if name in ("query_scope", "group_ad_nesting"):
        return _WIDENS if new in ("sub", "true") else _CUTS
    if name.endswith("_tree_dn"):
        return of_access(widens=not _covers_tree(before, old, new), cuts=not _covers_tree(after, new, old))
    if name.startswith("user_enabled_") and enables_everyone(before) != enables_everyone(after):
        return _WIDENS if enables_everyone(after) else _CUTS

    other_entries = _servers(old).isdisjoint(_servers(new)) if name == "url" else _SELECTS_ENTRIES.fullmatch(name)
    return _WIDENS | _CUTS if other_entries else _NONE


def _covers_tree(options: Mapping[str, str], outer: str, inner: str) -> bool:
    return options["query_scope"] == "sub" and inner.endswith(f",{outer}")


def enables_everyone(options: Mapping[str, str]) -> bool:
    """Whether no user counts as disabled. Keystone's default attribute is in no standard schema."""
    if options["user_enabled_attribute"] != "enabled" or options["user_enabled_emulation"] == "true":
        return False

    default, mask = options["user_enabled_default"], options["user_enabled_mask"]
    if mask.isdecimal() and int(mask):
        return default.isdecimal() and int(default) & int(mask) != int(mask)
    return (default == "true") != (options["user_enabled_invert"] == "true")


def _servers(url: str) -> set[str]:
    return {address.partition("://")[2] for address in url.split(",")}


def _implies(narrow: str, wide: str) -> bool:
    """Whether the second filter is sure to match every entry that the first one does."""
    known = [*_conditions(narrow)]
    return all(any(alternatives <= allowed for alternatives in known) for allowed in _conditions(wide))


def _conditions(query: str) -> Iterator[set[str]]:
    """Yield the conditions that a filter requires, each as its alternatives."""
    for term in _terms(query, "(&"):
        if term.startswith("(!(|"):
            yield from ({f"(!{excluded})"} for excluded in _terms(term.removeprefix("(!"), "(|"))
        elif term.lower() != "(objectclass=*)":  # every entry meets that one
            yield _terms(term, "(|")


def _terms(query: str, operator: str) -> set[str]:
    """Split a filter into the terms that `(&` or `(|` joins."""
    terms = set()
    term = ""
    depth = 0
    for piece in re.findall(r"\([&|]|[()]|[^()]+", query):
        if depth == 0 and piece in (operator, ")"):
            continue
        term += piece
        depth += piece.startswith("(") - (piece == ")")
        if depth == 0:
            terms.add(term.strip())
            term = ""
    return (terms | {term}) - {""}


def of_access(*, widens: bool, cuts: bool) -> frozenset[Effect]:
    return (_WIDENS if widens else _NONE) | (_CUTS if cuts else _NONE)


# --- OIDC and SAML


def of_provider_setting(path: str, old: Any, new: Any) -> frozenset[Effect]:
    """Compare two values of a field below `spec.oidc` or `spec.saml`. None means that it is not set."""
    if old == new or _ADMITS_SAME_USERS.fullmatch(path):
        return _NONE

    match path.removeprefix("oauth2Introspection.").removeprefix("oauth2JWT."):
        case "audiences" | "clientIDs" | "scopes":
            before = set(old or ())
            after = set(new or ())
            return of_access(widens=bool(after - before), cuts=bool(before - after))
        case "enabled":
            return of_access(widens=bool(new), cuts=bool(old))
        case "useIDToken":
            return _NONE
        case "tlsVerify":
            return of_access(widens=new is False, cuts=old is False)
        case "pkceMethod":
            return of_access(widens=new == "none", cuts=old == "none")
        case "maxTokenAgeSeconds":  # like a shorter session, a shorter age only asks for a new login
            is_enabled = old is not None and new is not None
            return of_access(widens=is_enabled and (new or math.inf) > (old or math.inf), cuts=False)
        case "sessionSeconds":
            return of_access(widens=new > old, cuts=False)
    return _WIDENS | _CUTS


# --- Mapping rules


class _Condition(NamedTuple):
    claim: str
    kind: str
    values: frozenset[str]
    regex: bool

    def follows_from(self, other: _Condition) -> bool:
        if self.claim != other.claim:
            return False
        if self.kind not in ("any_one_of", "not_any_of"):  # the claim only has to be present
            return True
        if (self.kind, self.regex) != (other.kind, other.regex):
            return False
        return other.values <= self.values if self.kind == "any_one_of" else self.values <= other.values

    def passes_values_of(self, other: _Condition) -> bool:
        """Whether this filter of a claim keeps every value that the other one keeps."""
        if self.claim != other.claim or not self.kind:
            return self.claim == other.claim
        if (self.kind, self.regex) != (other.kind, other.regex):
            return False
        return other.values <= self.values if self.kind == "whitelist" else self.values <= other.values


class _Grant(NamedTuple):
    """`source` is set for the groups that a claim lists, of which a narrower filter gives fewer."""

    text: str
    source: _Condition | None = None

    def includes(self, other: _Grant) -> bool:
        if self.source is None or other.source is None:
            return self == other
        return self.text == other.text and self.source.passes_values_of(other.source)


class _Rule(NamedTuple):
    """A rule whose placeholders are replaced by their sources, so that the order of its entries does not matter."""

    conditions: frozenset[_Condition]
    user: str
    grants: frozenset[_Grant]
    projects: str

    def covers(self, other: _Rule) -> bool:
        """Whether this rule matches everyone whom the other matches, and gives them at least as much."""
        matches = all(any(map(condition.follows_from, other.conditions)) for condition in self.conditions)
        gives = all(any(own.includes(grant) for own in self.grants) for grant in other.grants - self.grants)
        return matches and gives and bool(self.user or not other.user)


class RuleSet:
    """Rules in Keystone's JSON format, indexed by what they give. A mapping can have hundreds."""

    def __init__(self, rules: Iterable[JsonObject]) -> None:
        self.rules = [_rule(rule) for rule in rules]
        self._known = set(self.rules)

        self._by_grant: dict[str, list[_Rule]] = defaultdict(list)
        for rule in self.rules:
            for grant in rule.grants:
                self._by_grant[grant.text].append(rule)

    def covers(self, other: RuleSet) -> bool:
        """Whether, for each of the other rules, one of these gives at least as much to at least the same users."""
        changed = (rule for rule in other.rules if rule not in self._known)
        return all(any(own.covers(rule) for own in self._candidates(rule)) for rule in changed)

    def _candidates(self, rule: _Rule) -> list[_Rule]:
        return min((self._by_grant[grant.text] for grant in rule.grants), key=len, default=self.rules)


def of_mappings(old: JsonObject | None, new: JsonObject | None, domain: str = "") -> frozenset[Effect]:
    """Compare the rules and schema versions of two mappings of a provider in this domain. None means no mapping."""
    if not old or not new:
        return of_access(widens=bool(new), cuts=bool(old))

    revoked = revokes_roles(old.get("schema_version") or "")
    revokes = revokes_roles(new.get("schema_version") or "")
    access = of_access(widens=revoked and not revokes, cuts=revokes and not revoked)

    before, after = (
        with_project_domains(item["rules"], item.get("schema_version") or "", domain) for item in (old, new)
    )
    return access | of_rules(before, after)


def of_rules(old: Sequence[JsonObject] | None, new: Sequence[JsonObject] | None) -> frozenset[Effect]:
    """Compare rules in Keystone's JSON format. None means that there is no mapping."""
    if not old or not new:
        return of_access(widens=bool(new), cuts=bool(old))

    before = RuleSet(old)
    after = RuleSet(new)
    # Only the last matching rule's projects apply, so any rule with projects can hide those of another.
    projects = [[rule for rule in item.rules if rule.projects] for item in (before, after)]
    hidden = projects[0] != projects[1] and max(map(len, projects)) > 1
    access = of_access(widens=hidden or not before.covers(after), cuts=hidden or not after.covers(before))
    return access | _NEW_IDS if any(source_edits(_id_sources(old), _id_sources(new))) else access


def are_equivalent(one: Sequence[JsonObject], other: Sequence[JsonObject]) -> bool:
    """Whether two lists of rules differ only in spelling."""
    return list(map(_rule, one)) == list(map(_rule, other))


def claim_of(key: str) -> str:
    """Normalize a claim's key, so that its header and its variable, which have the same value, compare equal."""
    return key.upper().replace("-", "_").removeprefix("HTTP_")


def _id_sources(rules: Sequence[JsonObject]) -> tuple[str, ...]:
    """Return the sources from which the rules take user IDs.

    Without a mapped user, Keystone takes REMOTE_USER.
    """
    found = (id_source(rule, claim_of) for rule in rules)
    return tuple(filter(None, found)) or ("{REMOTE_USER}",)


def _rule(rule: JsonObject) -> _Rule:
    filters = {f"{{{index}}}": _condition(entry) for index, entry in enumerate(value_entries(rule))}
    sources = {key: repr((item.claim, item.kind, sorted(item.values), item.regex)) for key, item in filters.items()}

    def text(value: Any) -> str:
        return _PLACEHOLDER.sub(lambda found: sources.get(found[0], found[0]), json.dumps(value, sort_keys=True))

    def grant(parts: list[Any]) -> _Grant:
        name, value, domain = parts
        if name in ("groups", "group_ids") and isinstance(value, str) and value in filters:
            return _Grant(text([name, domain]), filters[value])
        return _Grant(text(parts))

    entries = rule.get("local") or ()
    user = next((entry["user"] for entry in entries if entry.get("user")), None)
    projects = [[entry.get("projects"), entry.get(PROJECTS_JSON)] for entry in entries if sets_projects(entry)]
    return _Rule(
        frozenset(map(_condition, rule.get("remote") or ())),
        text({"type": "ephemeral"} | user) if user else "",
        frozenset(grant(parts) for entry in entries for parts in _grants(entry)),
        text(projects) if projects else "",
    )


def _condition(entry: JsonObject) -> _Condition:
    if entry.get("regex") and entry.get("whitelist") == [ANY_VALUE]:
        entry = {"type": entry.get("type")}

    kind = next((name for name in LISTS if name in entry and (entry[name] or name != "blacklist")), "")
    values = frozenset(map(repr, entry.get(kind) or ()))
    return _Condition(str(entry.get("type")), kind, values, bool(values and entry.get("regex")))


def _grants(entry: JsonObject) -> Iterator[list[Any]]:
    for name, value in entry.items():
        if name == "projects":
            for project in value:
                domain = project.get("domain") or entry.get("domain")
                yield from ([project.get("name"), domain, role] for role in project.get("roles") or ())
        elif name != "user" or value.get("type") == "local":
            yield [name, value, entry.get("domain") if name in ("groups", PROJECTS_JSON) else None]
