"""Warn about mapping rules that Keystone accepts but that cannot work as intended."""

import re
from collections.abc import Iterator
from itertools import chain
from typing import Final

from moorage.keystone.backend_settings.federation.claim_names import SINGLE_VALUED, bare_name
from moorage.keystone.backend_settings.federation.native_claims import MELLON, OIDC, remote_id_key
from moorage.keystone.mapping.engine import NAME_MARKER, name_refusal
from moorage.keystone.mapping.matching import match_entry
from moorage.keystone.mapping.rules import honors_domains, remote_entry
from moorage.keystone.types.backend import Spec
from moorage.keystone.types.federation import MappingLocal, MappingRemote, MappingRule

from .schema_version import projects_in_groups_domain

_HEADER_KEY: Final = re.compile(r"HTTP_[A-Za-z0-9_-]+")
_ALWAYS_FORWARDED: Final = frozenset({"IDP", "NAME_ID"})


def find_warnings(spec: Spec) -> Iterator[str]:
    if not spec.mappings or spec.type == "LDAP":
        return
    for index, rule in enumerate(spec.mappings):
        yield from rule_warnings(f"spec.mappings[{index}]", spec, rule)

    locals_ = [local for rule in spec.mappings for local in rule.local]
    if not any(local.user and (local.user.name or local.user.id) for local in locals_):
        yield "spec.mappings: no rule gives the user a name or an id, so nobody can log in"


def rule_warnings(path: str, spec: Spec, rule: MappingRule) -> Iterator[str]:
    for position, remote in enumerate(rule.remote):
        where = f"{path}.remote[{position}]"
        yield from (f"{where}: {why}" for why in chain(_not_forwarded(spec, remote), _unmatchable(spec, remote)))
    yield from _contradictions(path, rule)
    yield from _refused_groups(path, spec, rule)
    for position, local in enumerate(rule.local):
        yield from (f"{path}.local[{position}].{why}" for why in _local(spec, rule, local))


def _not_forwarded(spec: Spec, remote: MappingRemote) -> Iterator[str]:
    """Warn about keys that the sidecar never forwards. Claims reach Keystone as request headers."""
    if spec.keystone_ref.is_external:
        yield from _not_passed(spec, remote.type)
        return
    kind = remote.type
    plain = kind.upper().replace("-", "_")
    prefix = "HTTP_OIDC_" if spec.type == "OIDC" else "HTTP_MELLON_"
    own = spec.oidc.remote_id_attribute if spec.oidc else spec.saml.remote_id_attribute if spec.saml else ""
    if not _HEADER_KEY.fullmatch(kind):  # rejected by validation
        return
    if kind != plain:
        yield f"{kind} never arrives: environ keys are upper-case with underscores; write {plain}"
    elif kind != own and not kind.startswith(prefix):
        yield f"{kind} never arrives: the sidecar forwards the claims of this backend as {prefix}<CLAIM>"
    elif spec.saml and kind != own and (name := kind.removeprefix(prefix)) not in _forwarded_attributes(spec):
        yield f"{kind} never arrives: add the attribute {name} to spec.saml.forwardAttributes"


def _not_passed(spec: Spec, kind: str) -> Iterator[str]:
    """Warn about native names that the cloud's Apache does not set."""
    aliases = (spec.saml.attribute_aliases or {}) if spec.saml else {}
    renamed = {MELLON + source: name for name, source in aliases.items() if source not in aliases}
    if kind in renamed:
        yield f"{kind} never arrives: spec.saml.attributeAliases renames it; write {MELLON}{renamed[kind]}"
    elif kind.startswith(OIDC) and (name := kind.removeprefix(OIDC)).isupper():
        yield f"{kind} arrives only if the provider spells the claim in capitals; otherwise write {OIDC}{name.lower()}"


def missing_attributes(spec: Spec) -> set[str]:
    """Return the SAML attributes that the rules read and the sidecar does not forward."""
    keys = {remote.type for rule in spec.mappings or () for remote in rule.remote}
    read = {key.removeprefix("HTTP_MELLON_") for key in keys if key.startswith("HTTP_MELLON_")}
    return read - _forwarded_attributes(spec)


def _forwarded_attributes(spec: Spec) -> frozenset[str]:
    forwarded = spec.saml.forwarded if spec.saml else ()
    return _ALWAYS_FORWARDED | {name.upper() for name in forwarded}


def _unmatchable(spec: Spec, remote: MappingRemote) -> Iterator[str]:
    """Warn if no asserted value can satisfy the entry."""
    desired = remote.any_one_of or remote.whitelist or ()
    if not remote.regex and desired and all(";" in value for value in desired):
        yield (
            f"{'never matches' if remote.any_one_of else 'keeps nothing'}:"
            " claims are split at ;, so no value contains one"
        )
    block = spec.oidc or spec.saml
    if block is None or remote.type != remote_id_key(spec):
        return
    if not match_entry(0, remote_entry(remote), [block.remote_id], 0).matched:
        field = "issuer" if spec.oidc else "idpEntityID"
        yield f"never matches: {remote.type} is always the {field}, {block.remote_id}, byte for byte"


def _contradictions(path: str, rule: MappingRule) -> Iterator[str]:
    """Warn if one entry requires values that another entry of the rule forbids."""
    banned: dict[str, set[str]] = {}
    for remote in rule.remote:
        if not remote.regex:
            banned.setdefault(remote.type, set()).update(remote.not_any_of or ())
    for index, remote in enumerate(rule.remote):
        if remote.any_one_of and not remote.regex and set(remote.any_one_of) <= banned.get(remote.type, set()):
            yield f"{path}.remote[{index}]: never matches: another entry forbids every value that this one requires"


def _refused_groups(path: str, spec: Spec, rule: MappingRule) -> Iterator[str]:
    """Warn about a declared group that would lock its members out if it came through `groups`."""
    names = [group.name for group in spec.groups or () if NAME_MARKER in group.name]
    for index, local in enumerate(rule.local):
        sources = [remote for remote in rule.remote if not (remote.any_one_of or remote.not_any_of)]
        used = [remote for place, remote in enumerate(sources) if f"{{{place}}}" in (local.groups or "")]
        # Regexes are not run during admission, because they may be slow.
        entries = [remote_entry(remote) for remote in used if not remote.regex]
        passed = [name for name in names if any(match_entry(0, entry, [name], 0).values for entry in entries)]
        if passed or NAME_MARKER in (local.groups or ""):
            yield f"{path}.local[{index}].groups: {name_refusal(passed[0] if passed else local.groups or '')}"


def _local(spec: Spec, rule: MappingRule, local: MappingLocal) -> Iterator[str]:
    user = local.user
    group = local.group
    if user and user.type == "local" and user.domain is None:
        yield "user.domain: a user of type local needs its domain, or Keystone answers 400 at login"
    if group and group.name and _may_have_several_values(rule, group.name):
        yield "group.name: a claim with several values gives one group of that list's name; use groups with domain"
    yield from _roleless(local)
    yield from _moved_projects(spec, local)
    if local.projects_json:
        yield "projectsJSON: whoever controls this claim can grant any role on any project, including admin"
    if group and group.name and _is_missing(spec, group.name, group.domain.name if group.domain else None):
        yield (
            f"group.name: {group.name} is not among spec.groups; Keystone silently ignores groups that do not exist,"
            " so list it there or in a KeystoneProject"
        )


def _may_have_several_values(rule: MappingRule, template: str) -> bool:
    sources = [remote for remote in rule.remote if not (remote.any_one_of or remote.not_any_of)]
    text = template.replace("{{", "")
    for place, remote in enumerate(sources):
        if bare_name(remote.type).lower() in SINGLE_VALUED:
            text = text.replace(f"{{{place}}}", "")
    return "{" in text


def _roleless(local: MappingLocal) -> Iterator[str]:
    for index, project in enumerate(local.projects or ()):
        if not project.roles:
            yield f"projects[{index}].roles: without roles nobody can use the project {project.name}"


def _moved_projects(spec: Spec, local: MappingLocal) -> Iterator[str]:
    """Warn about projects that default to the domain of the entry's groups instead of the backend's.

    A domain that was meant for `groups` also applies to projects from schema 2.0 on.
    """
    positions = projects_in_groups_domain(spec, local)
    if not positions or local.domain is None:
        return

    # Admission refuses the projects that the default version would move.
    if spec.mapping_schema_version is None or not honors_domains(spec.mapping_schema_version):
        return

    domain = local.domain.id or local.domain.name
    for index in positions:
        yield f"projects[{index}].domain: defaults to the groups' domain {domain}, not {spec.domain.name}; set it"


def _is_missing(spec: Spec, name: str, domain: str | None) -> bool:
    """Whether a literal group name in the backend's managed domain is absent from spec.groups."""
    own = domain is not None and domain.lower() == spec.domain.name.lower() and spec.domain.mode == "Manage"
    return own and "{" not in name and name not in {group.name for group in spec.groups or ()}
