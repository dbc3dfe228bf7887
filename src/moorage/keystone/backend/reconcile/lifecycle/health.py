"""Check whether users can log in through a backend, with the settings in effect."""

from collections.abc import Iterable, Iterator
from typing import Final

from moorage.core.health import Check, Result
from moorage.keystone.backend.reconcile.state import BackendState, Lookup
from moorage.keystone.types.backend import READY

_ADMINISTRATOR_REFUSED: Final = ("AdminLoginRefused", "AuthenticationFailed", "NotAdministrator")
"""A Keystone that fails for these reasons refuses the operator, but may well serve the backend's users."""


def checks_of(state: BackendState, own: Iterable[Check]) -> tuple[Check, ...]:
    """Combine the backend's own health checks with the shared checks of its Keystone and domain.

    The shared checks appear only if they fail, because passing them shows nothing about logins.
    """
    return (*_keystone_failure(state), *_domain_failure(state), *own) if state.keystone else ()


def _keystone_failure(state: BackendState) -> Iterator[Check]:
    health = state.keystone_health
    spares_sign_on = health.reason == "PasswordLoginDisabled" and state.in_effect.spec.type != "LDAP"
    if health.is_failing and (health.reason in _ADMINISTRATOR_REFUSED or spares_sign_on):
        message = f"{state.in_effect.spec.keystone_ref.label} cannot be queried: {health.message}"
        yield Check("Keystone", Result.UNTESTABLE, "KeystoneNotAsked", message, next_command=health.next_command)
    elif health.is_failing:
        message = f"{state.in_effect.spec.keystone_ref.label} is failing: {health.reason}: {health.message}"
        yield Check("Keystone", Result.FAILED, "KeystoneFailing", message, next_command=health.next_command)


def _domain_failure(state: BackendState) -> Iterator[Check]:
    if _domain_is_disabled(state):
        yield Check("Domain", Result.FAILED, "DomainDisabled", f"domain {state.domain_name!r} is disabled")

    is_missing = isinstance(state.lookup, Lookup) and state.found is None
    if is_missing and state.in_effect.status.domain_id:
        yield Check("Domain", Result.FAILED, "DomainNotFound", f"domain {state.domain_name!r} no longer exists")


def _domain_is_disabled(state: BackendState) -> bool:
    if isinstance(state.lookup, Lookup):
        return state.found is not None and not state.found.enabled

    ready = state.stored(READY)  # a failed lookup is no recovery
    return ready is not None and ready.reason == "DomainDisabled"
