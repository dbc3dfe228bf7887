"""Keep a backend's accepted settings in effect while an edit would change IDs, or cannot be read.

The settings are recorded in the status, so both controllers reach the same result without asking the directory or
Keystone, and a hold survives operator restarts.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from pydantic import ValidationError

from moorage.core.edits import Edit, held_message, revision_of
from moorage.keystone.types.backend import (
    FEDERATION_OBJECTS_READY,
    FORCE_ROLLOUT,
    Accepted,
    KeystoneIdentityBackend,
    Spec,
)

from .edits import id_sources, identity_edits, renames
from .federation.sidecar import federated, provider_name
from .ldap.options import unreadable

_NEVER_HELD: Final = ("keystone_ref", "domain", "type", "on_delete")


class Gated(NamedTuple):
    """A backend with the settings to serve, and why the declared ones are held back, if they are."""

    backend: KeystoneIdentityBackend
    held: str = ""


def gate(backend: KeystoneIdentityBackend) -> Gated:
    previous = accepted_backend(backend)
    why = (_unreadable_option(backend) or _unforced_edits(previous, backend)) if previous else ""
    if previous is None or not why:
        return Gated(backend)
    if not backend.spec.mappings:  # removing every rule disables logins, which must not wait
        previous = _with_spec(previous, previous.spec.model_copy(update={"mappings": None}))
    if backend.spec.type == "LDAP":  # nor must the removal of a role
        previous = _with_spec(previous, previous.spec.model_copy(update={"groups": backend.spec.groups}))
    return Gated(previous, why)


def _unreadable_option(backend: KeystoneIdentityBackend) -> str:
    """Such a value bypassed admission, and rendering it would skip the backend."""
    for name, expected in unreadable(backend.spec.extra_options or {}):
        return (
            f"Keystone keeps the previous configuration, because it cannot read spec.extraOptions[{name}];"
            f" write {expected}"
        )
    return ""


def _unforced_edits(previous: KeystoneIdentityBackend, backend: KeystoneIdentityBackend) -> str:
    edits = pending_edits(previous, backend)
    return held_message("Keystone", edits) if edits and not is_forced(backend, edits) else ""


def accepted_backend(backend: KeystoneIdentityBackend) -> KeystoneIdentityBackend | None:
    """Return the backend with its recorded settings, or None if there are no usable ones."""
    if backend.status.accepted is None:
        return _with_applied_names(backend)
    current = {Spec.alias_of(name): getattr(backend.spec, name) for name in _NEVER_HELD}
    try:
        return _with_spec(backend, Spec.model_validate(backend.status.accepted.settings | current))
    except ValidationError:  # written under another schema
        return None


def _with_applied_names(backend: KeystoneIdentityBackend) -> KeystoneIdentityBackend | None:
    """Undo a rename of a working provider or protocol, if an earlier release or an old CRD left no other record."""
    block = federated(backend)
    status = backend.status
    providers = status.applied.identity_providers if status.applied else ()
    works = any(item.type == FEDERATION_OBJECTS_READY and item.status == "True" for item in status.conditions)
    if block is None or not works or len(providers) != 1 or len(providers[0].protocols) != 1:
        return None
    names = {"identity_provider_name": providers[0].name, "protocol_id": providers[0].protocols[0]}
    if tuple(names.values()) == (provider_name(backend), block.protocol_id):
        return None
    return _with_spec(
        backend, backend.spec.model_copy(update={backend.spec.type.lower(): block.model_copy(update=names)})
    )


def pending_edits(previous: KeystoneIdentityBackend, backend: KeystoneIdentityBackend) -> list[Edit]:
    return identity_edits(previous, backend, _last_sources(previous))


def is_forced(backend: KeystoneIdentityBackend, edits: Sequence[Edit]) -> bool:
    """Whether the annotation was set for these edits, and is not left over from earlier ones."""
    value = _annotation(backend)
    status = backend.status
    if value == "true":
        return not (status.accepted and status.accepted.forced)
    # If the directory rejects a forced edit, the user replaces the annotation with the revision of that rejection.
    rejection = status.directory_rejection.revision if status.directory_rejection else ""
    return value == revision_of(edits) or (value == rejection and value.startswith(f"{backend.metadata.generation}-"))


def record(backend: KeystoneIdentityBackend) -> Accepted:
    """Build the record of a backend whose settings are in effect."""
    settings = backend.spec.model_dump(mode="json", by_alias=True, exclude_none=True, exclude=set(_NEVER_HELD))
    return Accepted(settings=settings, id_sources=_last_sources(backend), forced=_annotation(backend) == "true" or None)


def with_served_provider(accepted: Accepted, backend: KeystoneIdentityBackend) -> Accepted:
    """Keep the recorded `oidc` or `saml` block until its files are replaced, since the edit may yet be held back.

    A forced rename is recorded at once, or it would need to be forced again.
    """
    previous = accepted_backend(backend)
    if previous is None or any(renames(previous, backend)):
        return accepted

    block = backend.spec.type.lower()
    return accepted.model_copy(update={"settings": accepted.settings | {block: record(previous).settings.get(block)}})


def _last_sources(backend: KeystoneIdentityBackend) -> tuple[str, ...]:
    accepted = backend.status.accepted
    return id_sources(backend.spec) or (accepted.id_sources if accepted else ())


def _annotation(backend: KeystoneIdentityBackend) -> str:
    return (backend.metadata.annotations or {}).get(FORCE_ROLLOUT, "")


def _with_spec(backend: KeystoneIdentityBackend, spec: Spec) -> KeystoneIdentityBackend:
    return backend.model_copy(update={"spec": spec})
