"""Read and build `status.accepted`, the record of the settings in effect."""

from typing import Final

from pydantic import ValidationError

from moorage.core.meta import JsonObject
from moorage.keystone.backend_settings.compare import provider_defaults
from moorage.keystone.backend_settings.compare.edits import id_sources
from moorage.keystone.backend_settings.ldap.trust import implies_start_tls
from moorage.keystone.backend_settings.migrations import with_applied_names
from moorage.keystone.types.backend import Accepted, KeystoneIdentityBackend, Spec

_NEVER_HELD: Final = ("keystone_ref", "domain", "type", "on_delete")


def accepted_backend(backend: KeystoneIdentityBackend) -> KeystoneIdentityBackend | None:
    """Return the backend with its recorded settings, or None if there are no usable ones."""
    if backend.status.accepted is None:
        return with_applied_names(backend)

    recorded = read_settings(backend, backend.status.accepted.settings)
    if recorded is None:
        return None
    spec = provider_defaults.from_record(recorded, backend.spec)

    # These settings stay in effect while others are held, so they must not gain an encryption that was never tested.
    if _implies_start_tls(spec) and not backend.status.accepted.start_tls:
        spec = spec.model_copy(update={"extra_options": {**(spec.extra_options or {}), "use_tls": "false"}})
    return backend.model_copy(update={"spec": spec})


def record(backend: KeystoneIdentityBackend) -> Accepted:
    """Build the record of a backend whose settings are in effect."""
    return Accepted(
        settings=settings_of(provider_defaults.to_record(backend.spec)),
        id_sources=last_id_sources(backend),
        start_tls=_implies_start_tls(backend.spec) or None,
    )


def settings_of(spec: Spec) -> JsonObject:
    return spec.model_dump(mode="json", by_alias=True, exclude_none=True, exclude=set(_NEVER_HELD))


def read_settings(backend: KeystoneIdentityBackend, settings: JsonObject) -> Spec | None:
    """Complete recorded settings to a spec. Return None if they were written under another schema."""
    current = {Spec.alias_of(name): getattr(backend.spec, name) for name in _NEVER_HELD}
    try:
        return Spec.model_validate(settings | current)
    except ValidationError:
        return None


def last_id_sources(backend: KeystoneIdentityBackend) -> tuple[str, ...]:
    accepted = backend.status.accepted
    return id_sources(backend.spec) or (accepted.id_sources if accepted else ())


def with_fields(backend: KeystoneIdentityBackend, **fields: object) -> KeystoneIdentityBackend:
    return backend.model_copy(update={"spec": backend.spec.model_copy(update=fields)})


def _implies_start_tls(spec: Spec) -> bool:
    return spec.ldap is not None and implies_start_tls(spec.ldap, spec.extra_options or {})
