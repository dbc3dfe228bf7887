"""Derive the records that a stored status lacks from its other fields."""

from datetime import datetime

from moorage.core.health import Check, Refusal, Result
from moorage.keystone.backend_settings.federation.sidecar import federated, provider_name
from moorage.keystone.types.backend import FEDERATION_OBJECTS_READY, KeystoneIdentityBackend


def with_applied_names(backend: KeystoneIdentityBackend) -> KeystoneIdentityBackend | None:
    """Undo a rename of a working provider or protocol, for a status without `accepted`."""
    block = federated(backend)
    status = backend.status
    providers = status.applied.identity_providers if status.applied else ()
    works = any(item.type == FEDERATION_OBJECTS_READY and item.status == "True" for item in status.conditions)
    if block is None or not works or len(providers) != 1 or len(providers[0].protocols) != 1:
        return None
    names = {"identity_provider_name": providers[0].name, "protocol_id": providers[0].protocols[0]}
    if tuple(names.values()) == (provider_name(backend), block.protocol_id):
        return None

    spec = backend.spec.model_copy(update={backend.spec.type.lower(): block.model_copy(update=names)})
    return backend.model_copy(update={"spec": spec})


def refused_bind(backend: KeystoneIdentityBackend, revision: str, check: str) -> Refusal | None:
    """Read a refused bind from `directoryRejection`, for a status without `health.refusals`."""
    stored = backend.status.directory_rejection
    if stored is None or stored.revision != revision or not stored.retry_at:
        return None

    cause = Check(check, Result.FAILED, stored.reason, stored.message, may_lock=True)
    retry_at = datetime.fromisoformat(stored.retry_at)
    return Refusal(cause, stored.failed_binds or 1, retry_at, frozenset({stored.probe_at or ""}))
