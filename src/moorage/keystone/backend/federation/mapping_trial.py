"""Simulate a federated login for `moorage mapping test`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from moorage.core.meta import JsonObject
from moorage.keystone.mapping.engine import Failure, Mapped, login
from moorage.keystone.mapping.matching import Search, found
from moorage.keystone.mapping.rules import keystone_rules
from moorage.keystone.types.backend import Spec

from .mapping_claims import MELLON, OIDC, environ, environ_key


@dataclass(frozen=True, slots=True)
class Trial:
    """The result of a simulated login. `domain` is the user's default domain."""

    mapped: Mapped
    claims: Mapping[str, str]
    notes: tuple[str, ...] = ()
    domain: str = ""


def try_rules(rules: Sequence[JsonObject], claims: Mapping[str, Any], search: Search = found) -> Trial:
    """Evaluate rules in Keystone's JSON format against OIDC claims."""
    arrived = environ(claims, OIDC)
    return Trial(login(rules, arrived.values, search), arrived.values, arrived.lost)


def try_backend(spec: Spec, claims: Mapping[str, Any], search: Search = found) -> Trial:
    """Evaluate a backend's rules against the claims that its sidecar would forward."""
    arrived = environ(claims, OIDC if spec.oidc else MELLON)
    values, notes = dict(arrived.values), [*arrived.lost]
    notes += _conveyed(spec, values)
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


def _conveyed(spec: Spec, values: dict[str, str]) -> Iterator[str]:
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
