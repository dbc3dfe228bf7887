"""Keep a deleted backend's identity provider with its users, and hand it to the backend that returns.

Keystone deletes a federated user together with their protocol or provider, so both stay. The provider's description
records how its users were identified, because a backend that identifies them differently must not get their accounts.
"""

from moorage.core.digest import json_digest
from moorage.core.edits import ID_REVISION_PREFIX, HeldChange
from moorage.keystone.backend.reconcile.adoption.succession import source_digest, source_fields
from moorage.keystone.backend_settings import causes, markers
from moorage.keystone.delivery.records.accepted import accepted_backend
from moorage.openstack.identity.federation_models import IdentityProvider

from .state import FederationState


def retention_by(state: FederationState) -> markers.Retention:
    """Return the marker that the deletion of this backend leaves."""
    in_effect = accepted_backend(state.in_effect) or state.in_effect
    return markers.Retention(source_digest(in_effect), json_digest(state.in_effect.metadata.uid)[:8])


def is_retained_in_domain(state: FederationState, provider: IdentityProvider) -> bool:
    return markers.retention_of(provider) is not None and provider.domain_id == state.domain_id


def held_return(state: FederationState, provider: IdentityProvider) -> HeldChange | None:
    """Return a hold if the backend identifies users differently from the one that left this provider."""
    if state.inherits_domain:
        return None  # the claim to the domain covered the source of users

    retention = markers.retention_of(provider)
    sources = (retention.source if retention else "", source_digest(state.in_effect))
    revision = f"{ID_REVISION_PREFIX}{json_digest([provider.id, *sources])}"
    if sources[0] == sources[1]:
        return None

    message = (
        f"identity provider {provider.id} belonged to an earlier backend, which identified users differently."
        " With these settings, users may get new IDs, or the accounts and roles of earlier users. Restore the earlier"
        " values, or set another identityProviderName"
    )
    return state.unless_forced(HeldChange(causes.ADOPTION_DIFFERS, revision, message, source_fields(state.in_effect)))
