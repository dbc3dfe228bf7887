"""Simulate a federated login for `moorage mapping test`."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

from moorage.core.meta import JsonObject
from moorage.keystone.mapping.engine import Failure, Mapped, login
from moorage.keystone.mapping.matching import Search, unlimited_search
from moorage.keystone.mapping.rules import keystone_rules
from moorage.keystone.types.backend import Spec

OIDC: Final = "HTTP_OIDC_"
MELLON: Final = "HTTP_MELLON_"
_ENVIRON: Final = re.compile(r"HTTP_[A-Z0-9_]+|REMOTE_USER")
_HEADER: Final = re.compile(r"(?i)(OIDC|MELLON)[-_]")
_OTHER: Final = re.compile(r"[^A-Za-z0-9]")


@dataclass(frozen=True, slots=True)
class Environ:
    """Environ entries, with notes in `lost` about claims that are dropped or altered."""

    values: Mapping[str, str]
    lost: tuple[str, ...] = ()


def environ_key(name: str, prefix: str) -> str:
    """Return a claim's environ key. A name that is already a key is unchanged."""
    if _ENVIRON.fullmatch(name):
        return name
    plain = _OTHER.sub("_", name).upper()
    return f"HTTP_{plain}" if _HEADER.match(name) else prefix + plain


def environ(claims: Mapping[str, Any], prefix: str = OIDC) -> Environ:
    """Convert claims. `prefix` applies to names that are neither environ keys nor headers."""
    values: dict[str, str] = {}
    lost: list[str] = []
    for name, value in claims.items():
        key = environ_key(name, prefix)
        if key in values:
            lost.append(f"{name}: another claim arrives as {key} already, one of them is lost")
        elif (text := _text(name, value, lost)) is not None:
            values[key] = " ".join(text.split("\n"))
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
class Trial:
    """The result of a simulated login. `domain` is the user's default domain."""

    mapped: Mapped
    claims: Mapping[str, str]
    notes: tuple[str, ...] = ()
    domain: str = ""


def try_rules(rules: Sequence[JsonObject], claims: Mapping[str, Any], search: Search = unlimited_search) -> Trial:
    """Evaluate rules in Keystone's JSON format against OIDC claims."""
    arrived = environ(claims, OIDC)
    return Trial(login(rules, arrived.values, search), arrived.values, arrived.lost)


def try_backend(spec: Spec, claims: Mapping[str, Any], search: Search = unlimited_search) -> Trial:
    """Evaluate a backend's rules against the claims that its sidecar would forward."""
    arrived = environ(claims, OIDC if spec.oidc else MELLON)
    values, notes = dict(arrived.values), [*arrived.lost]
    notes += _filter_forwarded(spec, values)
    attribute, identity = _identity(spec)
    if attribute not in values:
        values[attribute] = identity
        notes.append(f"{attribute} was not given: taken to be {identity}")
    mapped = login(keystone_rules(spec.mappings), values, search)
    if values[attribute] != identity:
        sentence = (
            f"{attribute} is {values[attribute]!r}, the backend's provider is {identity!r}; the remote id must be equal"
        )
        mapped = replace(mapped, failure=Failure("OtherProvider", 403, sentence))
    return Trial(mapped, values, tuple(notes), spec.domain.name)


def _identity(spec: Spec) -> tuple[str, str]:
    if spec.oidc:
        return spec.oidc.remote_id_attribute, spec.oidc.issuer
    if spec.saml:
        return spec.saml.remote_id_attribute, spec.saml.idp_entity_id
    raise ValueError("a backend of type LDAP has no mapping")


def _filter_forwarded(spec: Spec, values: dict[str, str]) -> Iterator[str]:
    """For SAML, drop attributes that are not forwarded and add missing forwarded ones as empty."""
    if not spec.saml:
        return
    forwarded = {environ_key(name, MELLON) for name in spec.saml.forward_attributes or ()}
    known = forwarded | {f"{MELLON}IDP", f"{MELLON}NAME_ID", spec.saml.remote_id_attribute}
    for key in [key for key in values if key not in known]:
        del values[key]
        yield f"{key} does not arrive: it is not among spec.saml.forwardAttributes"
    for key in sorted(forwarded - values.keys()):
        values[key] = ""
        yield f"{key} was not given: it arrives empty, and an empty value matches"
