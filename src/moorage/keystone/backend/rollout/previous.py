"""Choose what a backend falls back on while its declared settings cannot be used.

An OIDC or SAML backend keeps as much of the edit as is safe, so that a fault delays no removal of access.
"""

from collections.abc import Iterator
from dataclasses import replace
from itertools import product

from moorage.keystone.backend_settings.compare.edits import renames
from moorage.keystone.backend_settings.render import Projected, project
from moorage.keystone.backend_settings.render_inputs import Document, RenderInputs
from moorage.keystone.delivery.inputs.approval import inputs_of
from moorage.keystone.delivery.inputs.in_effect import InEffect, has_expired, in_effect
from moorage.keystone.delivery.inputs.kept_inputs import CERTIFICATES, CREDENTIAL, DOCUMENT, with_kept
from moorage.keystone.delivery.inputs.observe_files import files_in_effect
from moorage.keystone.delivery.records.accepted import accepted_backend, with_fields
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.runtime.context import ReconcileContext

from .removals import with_narrower_rules, with_shorter_sessions, without_removed_clients


def previous_of(ctx: ReconcileContext, backend: KeystoneIdentityBackend, inputs: RenderInputs) -> InEffect | None:
    """Return None if the backend has no files in effect, or must not keep them."""
    if backend.spec.type == "LDAP" or backend.metadata.deletion_timestamp:
        return in_effect(ctx, backend, inputs)

    accepted = accepted_backend(backend)
    files = files_in_effect(ctx, backend)
    if accepted is None or files is None or has_expired(accepted, backend, inputs):
        return None

    live = inputs_of(ctx, accepted, ())
    current = replace(inputs, secrets=live.secrets, document=live.document, held=None)

    is_untested = bool(inputs.held) and isinstance(live.document, Document) and live.document.content != files.document
    documents = [(DOCUMENT,)] if is_untested else [(), (DOCUMENT,)]
    secrets = _kept_secrets(accepted, backend, is_held=bool(inputs.held))

    # Prefer what is current, so that rules, rotated secrets and new signing keys still take effect.
    for settings, kept_document, kept_secrets in product(_settings(accepted, backend), documents, secrets):
        keeps = (*kept_document, *kept_secrets)
        candidate = with_kept(ctx, settings, current, files, keeps)
        found = project(settings, candidate)
        if isinstance(found, Projected):
            return InEffect(settings, candidate, found.files, keeps)
    return None


def _settings(
    accepted: KeystoneIdentityBackend, declared: KeystoneIdentityBackend
) -> Iterator[KeystoneIdentityBackend]:
    """Yield the settings to fall back on, starting with those that keep the most of the declared rules.

    Rules that were written for other claims could lock users out or let others in, so they are held back too.
    """
    accepted = without_removed_clients(accepted, declared)
    accepted = with_shorter_sessions(accepted, declared)

    same_claims = _claim_settings(accepted) == _claim_settings(declared) and not any(renames(accepted, declared))
    if same_claims or not declared.spec.mappings:
        spec = declared.spec
        yield with_fields(
            accepted, mappings=spec.mappings, mapping_schema_version=spec.mapping_schema_version, groups=spec.groups
        )
    yield with_narrower_rules(accepted, declared)
    yield accepted


def _claim_settings(backend: KeystoneIdentityBackend) -> tuple[object, ...]:
    """Return the settings that determine whose claims, and which, reach the mapping."""
    if oidc := backend.spec.oidc:
        return oidc.issuer, oidc.client_ids, oidc.scopes, oidc.audiences
    saml = backend.spec.saml
    return (saml.idp_entity_id, saml.forwarded, saml.attribute_aliases, saml.remote_id_attribute) if saml else ()


def _kept_secrets(
    accepted: KeystoneIdentityBackend, declared: KeystoneIdentityBackend, *, is_held: bool
) -> list[tuple[str, ...]]:
    """List the choices of values to take from the files in effect, starting with the fewest."""
    oidc = accepted.spec.oidc
    if oidc is None:
        return [(), (CREDENTIAL,)]
    if is_held:  # the live values would render, but the provider has not accepted them
        return [(CREDENTIAL, CERTIFICATES)]

    new = declared.spec.oidc or oidc
    if (new.issuer, new.client_id) != (oidc.issuer, oidc.client_id):  # the Secret may belong to the new client
        return [(CREDENTIAL,), (CREDENTIAL, CERTIFICATES)]
    return [(), (CERTIFICATES,), (CREDENTIAL,), (CREDENTIAL, CERTIFICATES)]
