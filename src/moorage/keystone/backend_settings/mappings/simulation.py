"""Simulate a federated login for `moorage mapping test`."""

import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

from moorage.core.meta import JsonObject
from moorage.keystone.backend_settings.federation import native_claims, user_ids
from moorage.keystone.backend_settings.federation.ambiguous_values import without_ambiguous
from moorage.keystone.backend_settings.federation.claim_names import (
    MELLON,
    OIDC,
    environ_key,
    is_key,
    is_spelled_for_proxy,
    suggested_key,
    variable_name,
)
from moorage.keystone.backend_settings.federation.desired import declared_schema, rules_of
from moorage.keystone.backend_settings.federation.sidecar import server_of
from moorage.keystone.mapping.engine import Failure, Mapped, login
from moorage.keystone.mapping.matching import Search, unlimited_search
from moorage.keystone.mapping.rules import honors_domains, revokes_roles, sets_projects, version_for
from moorage.keystone.types.backend import Spec
from moorage.keystone.types.federation import Saml

_CONTROL: Final = re.compile(r"[\x00-\x1f\x7f]")


@dataclass(frozen=True, slots=True)
class Environ:
    """Environ entries, with notes in `lost` about claims that are dropped or altered."""

    values: Mapping[str, str]
    lost: tuple[str, ...] = ()


def environ(claims: Mapping[str, Any], prefix: str = OIDC) -> Environ:
    """Convert claims. `prefix` applies to names that are neither environ keys nor headers."""
    values: dict[str, str] = {}
    lost: list[str] = []
    for name, value in claims.items():
        key = environ_key(name, prefix)
        if not is_key(key):
            lost.append(
                f"{name}: no rule can refer to {key}; rename the claim at the provider, using letters, digits, _ and -"
            )
        elif key in values:
            lost.append(f"{name}: another claim arrives as {key} already, one of them is lost")
        elif (text := _text(name, value, lost)) is not None:
            text = text.replace("\n", " ") if prefix == OIDC else text
            if _CONTROL.search(text):
                lost.append(f"{name}: a value with a control character does not arrive")
            else:
                values[key] = text
    return Environ(values, tuple(lost))


def native_environ(claims: Mapping[str, Any], prefix: str, aliases: Mapping[str, str] | None = None) -> Environ:
    """Convert claims as a cloud's own Apache does. Every claim arrives, and letter case is kept."""
    renamed = {source: name for name, source in (aliases or {}).items()}
    values: dict[str, str] = {}
    lost: list[str] = []
    for name, value in claims.items():
        plain = variable_name(name) if prefix == native_claims.OIDC else renamed.get(name, name)
        key = name if native_claims.is_native(name) else prefix + plain
        if name.startswith("HTTP_"):
            lost.append(f"{name}: is a request header, not a claim; use the provider's name, or {prefix}<name>")
        elif key.lower() in map(str.lower, values):
            lost.append(f"{name}: another claim arrives as {key} already, one of them is lost")
        elif (text := _text(name, value, lost)) is not None:
            values[key] = text
    return Environ(values, tuple(lost))


def _text(name: str, value: Any, lost: list[str]) -> str | None:
    match value:
        case None:
            lost.append(f"{name}: null does not arrive")
            return None
        case bool():
            return "1" if value else "0"
        case float():
            return f"{value:f}"
        case str() | int():
            return str(value)
        case list():
            return _joined(name, value, lost)
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))


def _joined(name: str, values: list[Any], lost: list[str]) -> str:
    """Join a list with `;`. Only strings and booleans are forwarded."""
    texts: list[str] = []
    for value in values:
        if not isinstance(value, str | bool):
            lost.append(f"{name}: {json.dumps(value, ensure_ascii=False)} in a list does not arrive")
            continue
        text = value if isinstance(value, str) else "1" if value else "0"
        if ";" in text:
            lost.append(f"{name}: {text!r} contains a ; and arrives as several values")
        if text or texts:
            texts.append(text)
    return ";".join(texts)


@dataclass(frozen=True, slots=True)
class Simulation:
    """The result of a simulated login. `domain` is the user's default domain."""

    mapped: Mapped
    claims: Mapping[str, str]
    notes: tuple[str, ...] = ()
    domain: str = ""


def try_rules(
    rules: Sequence[JsonObject],
    claims: Mapping[str, Any],
    search: Search = unlimited_search,
    *,
    schema_2: bool = False,
    revokes: bool = False,
) -> Simulation:
    """Evaluate Keystone's JSON rules. A claim that is spelled like a remote type reaches the rules unchanged.

    Other names are taken for OIDC claims, or for native claims if the rules use only those.
    """
    types = _types(rules)
    prefix = _native_prefix(rules)
    others = {name: value for name, value in claims.items() if name not in types}
    arrived = native_environ(others, prefix) if prefix else environ(others, OIDC)

    lost = list(arrived.lost)
    exact = {name: _text(name, claims[name], lost) for name in types if name in claims}
    values = {**arrived.values, **{name: text for name, text in exact.items() if text is not None}}

    mapped = login(rules, values, search, schema_2=schema_2)
    return Simulation(mapped, values, (*lost, *_spellings(types, values), *_role_notes(rules, mapped, revokes)))


def _role_notes(rules: Sequence[JsonObject], mapped: Mapped, revokes: bool) -> Iterator[str]:
    if mapped.failure:
        if revokes:
            yield "a refused login removes no roles, even with mapping schema 3.0"
        return
    if mapped.user["type"] == "local":  # Keystone neither grants nor removes their roles
        return

    with_projects = [index for index in mapped.matched if any(map(sets_projects, rules[index]["local"]))]
    if len(with_projects) > 1:
        yield f"several matching rules have projects, and only those of the last, rule {with_projects[-1]}, apply"

    if revokes:
        yield "with mapping schema 3.0, this login removes every direct project role that it does not grant"
    elif any(project["roles"] for project in mapped.projects):
        yield "the roles on these projects are permanent, unless the mapping has schema 3.0"


def _types(rules: Sequence[JsonObject]) -> list[str]:
    return list(dict.fromkeys(entry["type"] for rule in rules for entry in rule["remote"]))


def _native_prefix(rules: Sequence[JsonObject]) -> str:
    """Return the prefix that all remote types share, or ""."""
    prefixes = (native_claims.OIDC, native_claims.MELLON)
    return next((prefix for prefix in prefixes if all(kind.startswith(prefix) for kind in _types(rules))), "")


def _spellings(types: Iterable[str], values: Mapping[str, str]) -> Iterator[str]:
    for kind in types:
        better = suggested_key(kind, MELLON if "MELLON" in kind.upper() else OIDC)
        if not better or better == kind:
            continue

        if kind in values or native_claims.is_native(kind):
            yield f"{kind} arrives through a cloud's own Apache; for a Keystone that Moorage deploys, write {better}"
        else:
            yield f"{kind} was not given; for a Keystone that Moorage deploys, write {better}"


def try_backend(spec: Spec, claims: Mapping[str, Any], search: Search = unlimited_search) -> Simulation:
    """Evaluate a backend's rules against the claims that its sidecar, or the cloud's Apache, would pass on."""
    block = spec.oidc or spec.saml
    claims, dropped = (claims, {}) if block and block.value_delimiter == ";" else without_ambiguous(claims)

    external = spec.keystone_ref.is_external
    if external:
        values, notes = _native(spec, claims)
    else:
        values, notes = _attributes(spec.saml, claims, dropped) if spec.saml else _claims(claims)

    why = "does not arrive, because Keystone would read it as other values"
    notes += [f"{name}: {value!r} {why}" for name, found in dropped.items() for value in found]

    attribute, identity = _identity(spec)
    if attribute not in values:
        values[attribute] = identity
        notes.append(f"{attribute} was not given: taken to be {identity}")

    rules = rules_of(spec)
    version = version_for(rules, declared_schema(spec))
    mapped = login(rules, values, search, schema_2=honors_domains(version))

    if sentence := _recipient_fault(spec, values):
        mapped = replace(mapped, failure=Failure("OtherProvider", 401, sentence))
    if values[attribute] != identity:
        sentence = (
            f"{attribute} is {values[attribute]!r}, the backend's provider is {identity!r}; the remote id must be equal"
        )
        mapped = replace(mapped, failure=Failure("OtherProvider", 403, sentence))

    notes += _role_notes(rules, mapped, revokes_roles(version))
    return Simulation(mapped, values, tuple(notes), spec.domain.name)


def _recipient_fault(spec: Spec, values: Mapping[str, str]) -> str:
    """Explain why Apache refuses a token with these claims, or return "". A simulation may omit both claims."""
    if spec.oidc is None:
        return ""
    if spec.oidc.requires_sub and any(values.get(key) == "" for key in user_ids.SUBJECT):
        return f"sub is empty, and {server_of(spec)} requires a value"

    external = spec.keystone_ref.is_external
    audience = values.get(native_claims.AUDIENCE if external else f"{OIDC}AUD")
    client = values.get(native_claims.CLIENT_ID if external else f"{OIDC}CLIENT_ID")
    if client is not None and not audience and spec.oidc.accepts_bearer_tokens:
        claim, value, accepted = "client_id", client, spec.oidc.client_ids
    elif audience is not None:
        claim, value, accepted = "aud", audience, spec.oidc.audiences
    else:
        return ""

    if set(value.split(";")).isdisjoint(accepted):
        return f"{claim} is {value!r}, and {server_of(spec)} requires {' or '.join(map(repr, accepted))}"
    return ""


def _identity(spec: Spec) -> tuple[str, str]:
    block = spec.oidc or spec.saml
    if block is None:
        raise ValueError("a backend of type LDAP has no mapping")
    return native_claims.remote_id_key(spec), block.remote_id


def _native(spec: Spec, claims: Mapping[str, Any]) -> tuple[dict[str, str], list[str]]:
    """Return what the cloud's Apache passes on, with notes. Every accepted token names an audience or a client."""
    arrived = native_environ(claims, native_claims.prefix_of(spec), spec.saml.attribute_aliases if spec.saml else None)
    names_client = native_claims.CLIENT_ID in arrived.values
    audience = {native_claims.AUDIENCE: spec.oidc.client_id} if spec.oidc and not names_client else {}
    return {**audience, **arrived.values}, [*arrived.lost]


def _claims(claims: Mapping[str, Any]) -> tuple[dict[str, str], list[str]]:
    """Return what mod_auth_openidc passes on, with notes. REMOTE_USER does not cross the proxy."""
    arrived = environ(claims, OIDC)
    values = dict(arrived.values)
    notes = [*arrived.lost]
    if values.pop("REMOTE_USER", None) is not None:
        notes.append(f"REMOTE_USER does not arrive: use {suggested_key('REMOTE_USER', OIDC)}")
    return values, notes


def _attributes(saml: Saml, claims: Mapping[str, Any], dropped: Iterable[str]) -> tuple[dict[str, str], list[str]]:
    """Apply aliases, drop attributes that are not forwarded, and add missing forwarded ones as empty."""
    aliases = {source: name for name, source in (saml.attribute_aliases or {}).items()}
    forwarded = {f"{MELLON}{name.upper()}" for name in saml.forwarded}
    known = forwarded | {f"{MELLON}IDP", f"{MELLON}NAME_ID", saml.remote_id_attribute}

    def key_of(name: str) -> str:
        spelled = name not in aliases and is_spelled_for_proxy(name)
        return environ_key(name, MELLON) if spelled else MELLON + aliases.get(name, name).upper()

    given: dict[str, Any] = {}
    notes: list[str] = []
    for name, value in claims.items():
        key = key_of(name)
        if not is_key(key):
            notes.append(f"{name} does not arrive: give it a plain name in spec.saml.attributeAliases")
        elif key not in known:
            notes.append(f"{key} does not arrive: it is not among spec.saml.forwardAttributes")
        elif key in given:
            notes.append(f"{name}: another claim arrives as {key} already, one of them is lost")
        else:
            given[key] = value

    arrived = environ(given, MELLON)
    missing = sorted(key for key in forwarded - set(map(key_of, dropped)) if given.get(key) is None)
    notes += [
        *arrived.lost,
        *(f"{key} was not given: it arrives empty, which matches an entry without a list" for key in missing),
    ]
    return {**arrived.values, **dict.fromkeys(missing, "")}, notes
