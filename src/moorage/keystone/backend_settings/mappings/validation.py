"""Validate mapping rules and federation groups. See `warnings` for valid rules that cannot work."""

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from moorage.keystone.backend_settings.field_checks import control_characters
from moorage.keystone.backend_settings.groups import check_record_size
from moorage.keystone.mapping.matching import NotAPattern, compiled
from moorage.keystone.mapping.regex_exponential import is_exponential
from moorage.keystone.mapping.regex_polynomial import SLOW_DEGREE, degree
from moorage.keystone.mapping.rules import LISTS
from moorage.keystone.types.backend import Spec
from moorage.keystone.types.federation import (
    FederationGroup,
    MappingDomain,
    MappingGroup,
    MappingLocal,
    MappingRemote,
    MappingRule,
)
from moorage.schema.error_limit import MAX_SIMILAR
from moorage.schema.fielderror import FieldError, duplicate, invalid, required
from moorage.schema.model import Model
from moorage.schema.review import Finding

from . import open_claims, schema_version
from .warnings import find_warnings

_REMOTE_TYPE: Final = re.compile(r"[A-Za-z0-9_-]+")
_PLACEHOLDER: Final = re.compile(r"\{\{|\}\}|\{([^{}]*)\}|[{}]")
_EXPONENTIAL: Final = (
    "backtracks exponentially: a value of a few dozen characters can block a Keystone worker if it does"
    " not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$"
)
_SLOW: Final = (
    "is slow on long values: consecutive repetitions overlap, so search time grows with the {power} power of the length"
    " and can reach minutes for a few thousand characters;"
    " anchor it with ^ and exclude the separator from each repetition, as in ^[^,]*,[^,]*,x$"
)
_ORDINAL: Final = {3: "third"}
_ANCHORED: Final = re.compile(r"(\(\?[aimsux]+\))?(\^|\\A).*(\$|\\Z)", re.DOTALL)


@dataclass
class _RegexChecker:
    """Check regexes until enough are rejected to refuse the object, then only count the rest.

    Args:
        stored: patterns of the stored object. They do not block an update, so they do not count.
    """

    stored: Collection[str]
    refused: int = field(default=0, init=False)
    slow: int = field(default=0, init=False)
    unchecked: int = field(default=0, init=False)

    def check(self, where: str, pattern: str) -> Iterator[Finding]:
        if self.refused >= MAX_SIMILAR:
            self.unchecked += 1
            return
        try:
            compiled(pattern)
        except NotAPattern as error:
            yield self._refusal(where, pattern, f"is not a regular expression: {error}")
            return
        if is_exponential(pattern):
            yield self._refusal(where, pattern, _EXPONENTIAL)
        elif self.slow < MAX_SIMILAR and (why := slowness(pattern)):
            self.slow += 1
            yield f"{where}: {why}"

    def _refusal(self, where: str, pattern: str, why: str) -> FieldError:
        self.refused += pattern not in self.stored
        return invalid(where, pattern, why)


def slowness(pattern: str) -> str:
    """Explain why a valid expression that is not exponential is still slow, or return ""."""
    grows = degree(pattern)
    return _SLOW.format(power=_ORDINAL.get(grows, f"{grows}th")) if grows >= SLOW_DEGREE else ""


def anchoring_warning(path: str, values: Sequence[str]) -> str:
    """Return one warning for all the unanchored expressions of a list, or ""."""
    found = [index for index, pattern in enumerate(values) if not _is_anchored(pattern) and _compiles(pattern)]
    if not found:
        return ""

    others = f"; the same applies to {len(found) - 1} more in this list" if found[1:] else ""
    why = "the expression is not anchored with ^ and $, so it matches any value that contains it"
    return f"{path}[{found[0]}]: {why}{others}"


def _compiles(pattern: str) -> bool:
    try:
        compiled(pattern)
    except NotAPattern:
        return False
    return True


def patterns(spec: Spec) -> frozenset[str]:
    entries = [remote for rule in spec.mappings or () for remote in rule.remote if remote.regex]
    return frozenset(text for remote in entries for values in _lists(remote).values() for text in values)


def check(spec: Spec, stored: Collection[str] = (), major: int | None = None) -> Iterator[Finding]:
    """Validate spec.mappings and spec.groups.

    Args:
        stored: the regexes of the stored object.
        major: Keystone's release, if it is known.
    """
    checker = _RegexChecker(stored)
    for index, rule in enumerate(spec.mappings or ()):
        yield from _check_rule(f"spec.mappings[{index}]", index, rule, checker)
    if checker.unchecked:
        yield f"spec.mappings: {checker.unchecked} more expressions were not checked: fix the rejected ones first"
    if spec.type != "LDAP" and not spec.mappings:
        yield (
            "spec.mappings: is empty: nobody can log in, and the identity provider stays disabled until there is a rule"
        )
    names: set[str] = set()
    for index, group in enumerate(spec.groups or ()):
        if group.name in names:
            yield duplicate(f"spec.groups[{index}].name", group.name)
        names.add(group.name)
        yield from _check_group(f"spec.groups[{index}]", group)
    yield from check_record_size(spec)
    yield from schema_version.check(spec, major)
    yield from open_claims.check(spec)
    yield from find_warnings(spec)


def _check_rule(path: str, number: int, rule: MappingRule, checker: _RegexChecker) -> Iterator[Finding]:
    if not rule.local:
        yield required(f"{path}.local", "a mapping rule needs at least one local entry")
    if not rule.remote:
        yield required(f"{path}.remote", "a mapping rule needs at least one remote entry")
    for index, remote in enumerate(rule.remote):
        where = f"{path}.remote[{index}]"
        yield from _check_remote(where, remote, checker)
        yield from _printable(where, remote)
    silent = [index for index, remote in enumerate(rule.remote) if remote.any_one_of or remote.not_any_of]
    for index, local in enumerate(rule.local):
        where = f"{path}.local[{index}]"
        yield from check_local(where, local)
        for place, text in _texts(where, local):
            yield from check_placeholders(place, text, number, len(rule.remote) - len(silent), silent)


def _check_remote(path: str, remote: MappingRemote, checker: _RegexChecker) -> Iterator[Finding]:
    if not remote.type:
        yield required(f"{path}.type", "a remote entry needs the WSGI key of a claim")
    elif not _REMOTE_TYPE.fullmatch(remote.type):
        yield invalid(f"{path}.type", remote.type, "must match ^[A-Za-z0-9_-]+$")
    filled = list(_lists(remote))
    if len(filled) > 1:
        yield invalid(path, ", ".join(filled), "at most one of anyOneOf, notAnyOf, blacklist, whitelist may be set")
    if remote.regex:
        yield from _check_regex(path, remote, checker)


def _lists(remote: MappingRemote) -> dict[str, tuple[str, ...]]:
    """Return the entry's non-empty lists by field name."""
    return {remote.alias_of(name): values for name in LISTS if (values := getattr(remote, name))}


def _check_regex(path: str, remote: MappingRemote, checker: _RegexChecker) -> Iterator[Finding]:
    lists = _lists(remote)
    if not lists:
        yield invalid(f"{path}.regex", True, "regex needs anyOneOf or notAnyOf, or a whitelist or blacklist")
    for name, values in lists.items():
        for index, pattern in enumerate(values):
            yield from checker.check(f"{path}.{name}[{index}]", pattern)
        if not checker.unchecked and (warning := anchoring_warning(f"{path}.{name}", values)):
            yield warning


def _is_anchored(pattern: str) -> bool:
    """Whether the pattern appears to match only whole values."""
    return (
        bool(_ANCHORED.fullmatch(pattern)) and not pattern.endswith("\\$") and not _has_top_level_alternation(pattern)
    )


def _has_top_level_alternation(pattern: str) -> bool:
    """Whether a top-level `|` limits each anchor to one alternative."""
    depth = 0
    plain = re.sub(r"\\.|\[\^?\]?[^\]]*\]", "", pattern, flags=re.DOTALL)
    for char in plain:
        depth += (char == "(") - (char == ")")
        if char == "|" and depth == 0:
            return True
    return False


def check_local(path: str, local: MappingLocal) -> Iterator[FieldError]:
    if local.group and not _identifies_group(local.group):
        yield invalid(f"{path}.group", local.group.name or "", "exactly one of id, or name with domain, must be set")
    if local.groups is not None and not _names(local.domain):
        yield required(f"{path}.domain", "groups needs the id or the name of the groups' domain")
    if local.user:
        yield from _check_domain(f"{path}.user.domain", local.user.domain)
    for index, project in enumerate(local.projects or ()):
        yield from _check_domain(f"{path}.projects[{index}].domain", project.domain)


def _check_domain(path: str, domain: MappingDomain | None) -> Iterator[FieldError]:
    if domain is not None and not _names(domain):
        yield invalid(path, "", "must have an id or a name: Keystone fails at each login otherwise")


def _names(domain: MappingDomain | None) -> bool:
    return domain is not None and bool(domain.id or domain.name)


def _identifies_group(group: MappingGroup) -> bool:
    by_name = bool(group.name) and _names(group.domain)
    return bool(group.id) != by_name and not (group.id and (group.name is not None or group.domain is not None))


def _texts(path: str, node: Any) -> Iterator[tuple[str, str]]:
    """Yield every string with its path. Keystone substitutes placeholders in all strings of a local entry."""
    if isinstance(node, Model):
        for name, info in type(node).model_fields.items():
            yield from _texts(f"{path}.{info.alias}", getattr(node, name))
    elif isinstance(node, tuple):
        for index, child in enumerate(node):
            yield from _texts(f"{path}[{index}]", child)
    elif isinstance(node, str):
        yield path, node


def check_placeholders(path: str, text: str, number: int, usable: int, silent: list[int]) -> Iterator[Finding]:
    """Refuse a malformed placeholder, and warn about one beyond the rule's `usable` values."""
    yield from control_characters(path, text)
    for found in _PLACEHOLDER.finditer(text):
        if found[0] in ("{{", "}}"):
            continue
        if not (found[1] or "").isascii() or not (found[1] or "").isdecimal():
            yield invalid(path, text, "a placeholder is {<digits>}; write {{ and }} for literal braces")
            return
        if len(found[1]) > 4 or int(found[1]) >= usable:
            yield (
                f"{path}: {found[0]} is out of range:"
                f" rule {number} gives {_count(usable, silent)}; each login that it matches fails"
            )


def _count(usable: int, silent: list[int]) -> str:
    values = (
        "no value" if not usable else "1 value, {0}" if usable == 1 else f"{usable} values, {{0}} to {{{usable - 1}}}"
    )
    places = ", ".join(f"remote[{index}]" for index in silent)
    return values + (f" (anyOneOf and notAnyOf give none: {places})" if silent else "")


def _printable(path: str, model: Model) -> Iterator[FieldError]:
    # These values appear in events and tables, so each must be a single line.
    for where, text in _texts(path, model):
        yield from control_characters(where, text)


def _check_group(path: str, group: FederationGroup) -> Iterator[FieldError]:
    if not group.name:
        yield required(f"{path}.name")
    yield from _printable(path, group)
    for index, role in enumerate(group.role_assignments or ()):
        where = f"{path}.roleAssignments[{index}]"
        if not role.role:
            yield required(f"{where}.role")
        if (role.project is not None) == bool(role.domain):
            yield invalid(where, role.role, "exactly one of project or domain must be set")

    for index, extra in enumerate(group.extra_role_assignments or ()):
        where = f"{path}.extraRoleAssignments[{index}]"
        if not extra.has_one_scope:
            yield invalid(where, extra.role, "exactly one of project, domainName or system must be set")
        if extra.system and (extra.inherited or extra.role_domain):
            yield invalid(
                where, extra.role, "a system role is global and not inherited: remove roleDomain and inherited"
            )
