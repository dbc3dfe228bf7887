"""Check whether users can log in through an OIDC or SAML provider."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from moorage.core.health import Check, Result
from moorage.core.listing import join_limited
from moorage.keystone.backend_settings.render_inputs import Expired
from moorage.keystone.types.backend import FEDERATION_OBJECTS_READY, KIND

from .mapping_gate import OBJECT_MISSING, missing_objects
from .ownership import is_enabled, owned_providers
from .state import FederationState

_LOGINS: Final = "Logins"
_MAPPING: Final = "Mapping"


def provider_checks(state: FederationState) -> tuple[Check, ...]:
    key = state.in_effect.key
    probe_again = f"moorage reconcile {KIND.kind} {key.name} -n {key.namespace}"
    checks = [
        *_obstacles(state),
        *_mapping_failure(state),
        *(replace(check, next_command=probe_again) for check in state.provider),
    ]

    if state.in_effect.spec.saml:
        message = "SAML offers no way to test the registration at the provider, so only a login can"
        checks.append(Check("ServiceProvider", Result.UNTESTABLE, "LoginNotTestable", message))
    return tuple(checks)


def _obstacles(state: FederationState) -> Iterator[Check]:
    """Yield the first reason why logins fail, or may fail, although the provider works."""
    was_in_effect = state.in_effect.status.accepted is not None
    enabled = _is_enabled(state)

    if isinstance(state.desired, Expired):
        yield Check(_LOGINS, Result.FAILED, "MetadataExpired", state.desired.message)
    elif was_in_effect and enabled is False:
        message = "Keystone has no enabled identity provider for this backend"
        yield Check(_LOGINS, Result.FAILED, "IdentityProviderDisabled", message)
    elif not enabled:
        yield Check(_LOGINS, Result.UNTESTABLE, "NotServed", "the identity provider is not known to be enabled")
    elif not state.provider:
        yield Check(_LOGINS, Result.UNTESTABLE, "NotServed", "the provider's files are not mounted or published")
    elif state.web_server_fault:
        yield Check(_LOGINS, Result.UNTESTABLE, "WaitingForWebServer", state.web_server_fault)


def _mapping_failure(state: FederationState) -> Iterator[Check]:
    was_looked_up = state.objects is not None and Result.PENDING not in state.objects.references.values()
    health = state.in_effect.status.health

    if missing := missing_objects(state):
        yield Check(_MAPPING, Result.FAILED, OBJECT_MISSING, f"spec.mappings: {join_limited(missing, 3)}")
    elif not was_looked_up and health and health.reason == OBJECT_MISSING:  # a failed lookup is no recovery
        yield Check(_MAPPING, Result.FAILED, OBJECT_MISSING, health.message or "")


def _is_enabled(state: FederationState) -> bool | None:
    """Whether the identity provider is enabled, or None if that is not known.

    During a rename, the previous provider counts too.
    """
    if state.objects is not None and state.deployed_by:
        return is_enabled(state)
    if state.objects is not None:
        return any(provider.enabled for provider in owned_providers(state))

    stored = state.stored(FEDERATION_OBJECTS_READY)  # one failed lookup changes no verdict
    if stored is not None and stored.is_true:
        return True

    health = state.in_effect.status.health
    return False if health and health.reason == "IdentityProviderDisabled" else None
