"""Rebuild what a backend was last served with, for use while its declared settings cannot be used.

Everything comes from `status.accepted` and the served files. So every controller gets the same result, also after a
restart, and after the Secrets that the backend used to name were deleted.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from datetime import datetime
from itertools import product

from moorage.core.meta import text_at
from moorage.keystone.backend.clients.federation.metadata_cache import Source
from moorage.keystone.backend.render import Projected, project, secret_names
from moorage.keystone.backend.settings.compare.edits import renames
from moorage.keystone.backend.settings.compare.precedence import NEW, serving_rank
from moorage.keystone.backend.settings.ldap.variant import conf_key, renewals
from moorage.keystone.backend.settings.oidc import metadata as metadata_oidc
from moorage.keystone.backend.settings.render_inputs import Data, Document, Expired, Fault, RenderInputs, ServedFiles
from moorage.keystone.backend.settings.saml import metadata as metadata_saml
from moorage.keystone.backend.settings.saml.variant import pair_secret
from moorage.keystone.key_pair import CERTIFICATE, KEY
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.runtime.context import ReconcileContext

from .identity_gate import accepted_backend
from .ldap_files import mounted_config
from .observe_files import data_of, ldap_files, served_files
from .provider_cas import served_authorities
from .provider_metadata import CA_KEY, origin, source_of
from .removals import with_fields, with_narrower_rules, with_shorter_sessions, without_removed_clients


@dataclass(frozen=True, slots=True)
class Previous:
    """A backend with its previous settings, their inputs and their files."""

    backend: KeystoneIdentityBackend
    inputs: RenderInputs
    files: Data = field(repr=False)


def previous_of(ctx: ReconcileContext, backend: KeystoneIdentityBackend, inputs: RenderInputs) -> Previous | None:
    """Return None if the backend is not being served, or must not be served any longer."""
    if backend.metadata.deletion_timestamp:
        return None
    return _ldap(ctx, backend, inputs) if backend.spec.type == "LDAP" else _federated(ctx, backend, inputs)


def _ldap(ctx: ReconcileContext, backend: KeystoneIdentityBackend, inputs: RenderInputs) -> Previous | None:
    if backend.status.accepted is None and serving_rank(backend) == NEW:
        return None  # a file for its domain is another backend's

    domain = backend.spec.domain.name
    config = mounted_config(domain, ldap_files(ctx, backend) or {}, {conf_key(domain): renewals(backend)})
    if config is None:
        return None
    return Previous(with_fields(backend, ldap=config.ldap, extra_options=config.extra), inputs, config.files)


def _federated(ctx: ReconcileContext, backend: KeystoneIdentityBackend, inputs: RenderInputs) -> Previous | None:
    accepted = accepted_backend(backend)
    served = served_files(ctx, backend)
    if accepted is None or served is None:
        return None

    live = {name: data_of(ctx, backend.metadata.namespace, name) for name in secret_names(accepted)}
    current = inputs.document if origin(accepted) == origin(backend) else source_of(accepted, live, ctx.now())
    if accepted.spec.oidc:
        served = replace(served, certificates=served_authorities(ctx, accepted, served.certificates))

    if inputs.held and isinstance(current, Document) and current.content != served.document:
        current = None
    documents = _documents(accepted, current, served, ctx.now())

    variants = list(_secrets(accepted, backend, live, served))
    if inputs.held and accepted.spec.oidc:
        variants = variants[-1:]  # the live values would render, but the provider has not accepted them

    # Prefer what is current, so that rules, rotated secrets and new signing keys still take effect.
    for settings, document, secrets in product(_settings(accepted, backend), documents, variants):
        candidate = replace(inputs, secrets=secrets, document=document, held=None)
        found = project(settings, candidate)
        if isinstance(found, Projected):
            return Previous(settings, candidate, found.files)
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


def _documents(
    accepted: KeystoneIdentityBackend, current: Source | Document | Fault | None, served: ServedFiles, now: datetime
) -> Iterator[Document | Fault]:
    if isinstance(current, Expired):
        return  # the served copy has no validUntil, and would be trusted forever
    if isinstance(current, Document):
        yield current

    if accepted.spec.oidc:
        yield metadata_oidc.parse(served.document, accepted.spec.oidc.issuer)
    elif accepted.spec.saml:
        yield metadata_saml.parse(served.document, accepted.spec.saml.idp_entity_id, now=now)


def _secrets(
    accepted: KeystoneIdentityBackend,
    declared: KeystoneIdentityBackend,
    live: dict[str, Data | None],
    served: ServedFiles,
) -> Iterator[dict[str, Data | None]]:
    """Yield the live Secrets, and then variants with values from the served files. The last has only those."""
    oidc = accepted.spec.oidc
    if oidc is None:
        yield live
        yield _overlay(live, pair_secret(accepted), {CERTIFICATE: served.certificates, KEY: served.credential})
        return

    recovered = _overlay(live, oidc.client_secret_ref.name, {"clientSecret": client_secret_of(served)})
    new = declared.spec.oidc or oidc
    same_client = (new.issuer, new.client_id) == (oidc.issuer, oidc.client_id)
    # After an edit of the client, the live Secret may already belong to the new one.
    for secrets in (live, recovered) if same_client else (recovered,):
        yield secrets
        if oidc.ca_bundle_secret_ref:
            yield _overlay(secrets, oidc.ca_bundle_secret_ref.name, {CA_KEY: served.certificates})


def client_secret_of(served: ServedFiles) -> bytes:
    try:
        return text_at(json.loads(served.credential), "client_secret").encode()
    except ValueError:  # the published Secret was edited by hand
        return b""


def _overlay(secrets: dict[str, Data | None], name: str, values: Data) -> dict[str, Data | None]:
    return {**secrets, name: {**(secrets.get(name) or {}), **values}}
