"""Claim names for an ExternalKeystone, whose own Apache passes claims as environment variables.

Keystone reads its whole request environment as the assertion, on paths that Apache does not protect too. Every header
arrives there as `HTTP_*`, and no sidecar strips it. Only the web server can set `OIDC-*` and `MELLON_*`.
"""

from collections.abc import Iterator
from typing import Final

from moorage.core.meta import JsonObject
from moorage.keystone.types.backend import Spec
from moorage.keystone.types.federation import OidcIntrospection, Saml
from moorage.schema.fielderror import FieldError, invalid

from . import claim_names

OIDC: Final = "OIDC-"
MELLON: Final = "MELLON_"
ISSUER: Final = f"{OIDC}iss"
AUDIENCE: Final = f"{OIDC}aud"
CLIENT_ID: Final = f"{OIDC}client_id"
SUBJECT: Final = f"{OIDC}sub"
ENTITY_ID: Final = f"{MELLON}IDP"
_ALWAYS_SET: Final = ("IDP", "NAME_ID")
"""The variables that mod_auth_mellon sets besides the attributes."""


def is_native(key: str) -> bool:
    return key.startswith((OIDC, MELLON))


def prefix_of(spec: Spec) -> str:
    return OIDC if spec.oidc else MELLON


def remote_id_key(spec: Spec) -> str:
    """Return the environ key under which Keystone finds the issuer or entityID, for either kind of Keystone."""
    block = spec.oidc or spec.saml
    if block is None:
        return ""
    if spec.keystone_ref.is_external:
        return ISSUER if spec.oidc else ENTITY_ID
    return block.remote_id_attribute


def proof_of_login(spec: Spec, rule: JsonObject) -> list[JsonObject]:
    """Return the conditions that a rule needs besides the remote ID.

    Apache fills in the issuer of an introspected token that names none, and would do so without a login if the cloud's
    configuration lifted our access rules. Every other claim comes from a token, and a rule fails without its claims.
    """
    bearer = spec.oidc.bearer if spec.oidc else None
    if not isinstance(bearer, OidcIntrospection) or any(entry["type"] != ISSUER for entry in rule["remote"]):
        return []
    return [{"type": AUDIENCE if bearer.subject_claim else SUBJECT, "not_any_of": [""]}]


def check(spec: Spec) -> Iterator[FieldError]:
    """Reject every name that a client could set, or that the backend's Apache module never sets."""
    block = spec.oidc or spec.saml
    if block is None:
        return
    native = remote_id_key(spec)
    if block.remote_id_attribute not in (native, type(block).model_fields["remote_id_attribute"].default):
        path = f"spec.{'oidc' if spec.oidc else 'saml'}.remoteIDAttribute"
        yield invalid(path, block.remote_id_attribute, f"is always {native} on an ExternalKeystone: remove the field")
    yield from check_rules(spec)


def check_rules(spec: Spec) -> Iterator[FieldError]:
    for number, rule in enumerate(spec.mappings or ()):
        for index, remote in enumerate(rule.remote):
            if why := _type_fault(spec, remote.type):
                yield invalid(f"spec.mappings[{number}].remote[{index}].type", remote.type, why)


def _type_fault(spec: Spec, key: str) -> str:
    prefix = prefix_of(spec)
    if not key.startswith(prefix) or key == prefix:
        risk = "any client can send this one as a header" if key.startswith("HTTP_") else "no other key is a claim"
        return f"must be {prefix}<name> on an ExternalKeystone, because {risk}; {_spelling_hint(spec, key)}"
    if spec.saml and spec.saml.forward_attributes and key.removeprefix(prefix) not in attribute_names(spec.saml):
        return "is not among spec.saml.forwardAttributes, with letter case: list it there, or remove that field"
    return ""


def attribute_names(saml: Saml) -> tuple[str, ...]:
    return (*_ALWAYS_SET, *saml.forwarded)


def _spelling_hint(spec: Spec, written: str) -> str:
    """Suggest the name under which a rule should read a claim.

    A header name has lost its letter case, so the suggestion can only be a guess.
    """
    prefix = prefix_of(spec)
    if written == "REMOTE_USER":
        return f"write {prefix}{'sub' if spec.oidc else 'NAME_ID'}"
    name = claim_names.bare_name(written).removeprefix("HTTP_")
    name = name.lower() if name.isupper() else name
    known = {item.lower(): item for item in attribute_names(spec.saml)} if spec.saml else {}
    return f"write {prefix}{known.get(name.lower(), name) or '<name>'}, spelling the name exactly as the provider does"
