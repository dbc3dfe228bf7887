"""Work out from markers and the status who owns a backend's objects in an ExternalKeystone."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from moorage.keystone.backend import markers
from moorage.keystone.backend.external.record import recorded
from moorage.keystone.backend.state import BackendState, Lookup, TagDomain, domain_id_of
from moorage.keystone.types.backend import RECLAIM

from .policy import may_adopt, reclaims

if TYPE_CHECKING:
    from moorage.openstack.identity.client import Domain
    from moorage.openstack.identity.federation import IdentityProvider


def declared_provider(state: BackendState) -> IdentityProvider | None:
    if state.objects is None or state.desired_objects is None:
        return None
    return state.objects.providers.get(state.desired_objects.provider)


def marked_object(state: BackendState) -> Domain | IdentityProvider | None:
    """Return the object whose marker covers the backend's login settings."""
    return state.found if state.desired_objects is None else declared_provider(state)


def owner_conflict(state: BackendState) -> str:
    """Describe another backend's marker on an object that this one would change, or return ""."""
    if not state.is_external:
        return ""  # only one installation manages a deployed Keystone

    for label, obj in _objects_to_change(state):
        owner = markers.owner_of(obj)
        if owner is None:
            continue  # the rules for adoption apply instead
        if markers.is_marked_by(obj, state.served):
            continue
        if reclaims(state.served, owner.uid):
            continue  # the user declared that owner lost

        return (
            f"{label} belongs to backend {owner.namespace}/{owner.name} with another UID,"
            " probably of another Moorage installation, and is left alone."
            f" If that backend is lost or no longer needed, annotate this one with {RECLAIM}={owner.uid}"
        )
    return ""


def _objects_to_change(state: BackendState) -> Iterator[tuple[str, Domain | IdentityProvider | None]]:
    if not isinstance(state.lookup, Lookup):
        return

    writes_to_domain = state.stores_config or not state.adopts
    if writes_to_domain:
        yield f"domain {state.domain_name!r}", state.found or state.lookup.named

    provider = declared_provider(state)
    if provider is None:
        return
    if provider.domain_id == state.domain_id:  # Keystone cannot move a provider from another domain
        yield f"identity provider {provider.id}", provider


def is_reclaimed(state: BackendState, obj: Domain | IdentityProvider | None) -> bool:
    """A domain that was retained, or created by release 0.3.0, has no marker and is named by its ID."""
    owner = markers.owner_of(obj)
    return obj is not None and reclaims(state.served, owner.uid if owner else obj.id)


def owns_config(state: BackendState) -> bool:
    """The status is the only proof for an immutable domain, and for one that release 0.3.0 configured."""
    domain = state.found
    if domain is None:
        return False
    if markers.owner_of(domain):
        return markers.is_marked_by(domain, state.served)  # a marker overrides every other proof
    if domain.id == domain_id_of(state.served.metadata.uid):
        return True  # this backend created the domain
    if state.external and state.external.written:
        return True  # the status does not show this reconcile's write yet

    record = recorded(state)
    if record.domain_id != domain.id:
        return False  # the record describes another domain
    if state.served.status.adoption:
        return bool(record.revision)  # an announced write does not complete an adoption
    return True


def was_adopted(state: BackendState) -> bool:
    """Whether settings that a backend owns were there before Moorage.

    Release 0.3.0 left only the annotation as a hint.
    """
    origin = markers.origin_of(marked_object(state))
    if origin in (markers.CREATED, markers.ADOPTED):
        return origin == markers.ADOPTED

    has_written = origin == markers.KEPT or bool(recorded(state).revision)
    if not has_written:
        return False  # the annotation alone adopts nothing
    return state.adopts and may_adopt(state.served)


def domain_marking(state: BackendState) -> TagDomain | None:
    domain = state.found
    if domain is None:
        return None
    if domain.immutable:
        return None  # Keystone refuses to tag it
    if markers.is_marked_by(domain, state.served):
        return None

    has_adopted_config = state.stores_config and state.served.status.adoption
    origin = markers.ADOPTED if has_adopted_config else markers.CREATED
    return TagDomain(domain.id, markers.marked_tags(domain, state.served, origin))
