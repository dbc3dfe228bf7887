"""Replace some of a provider's inputs with the values in its files in effect."""

import json
from collections.abc import Collection
from dataclasses import replace
from typing import Final

from moorage.core.meta import text_at
from moorage.keystone.backend_settings.oidc import metadata as metadata_oidc
from moorage.keystone.backend_settings.render_inputs import Data, FilesInEffect, RenderInputs
from moorage.keystone.backend_settings.saml import metadata as metadata_saml
from moorage.keystone.backend_settings.saml.variant import pair_secret
from moorage.keystone.key_pair import CERTIFICATE, KEY
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.runtime.context import ReconcileContext

from .provider_cas import authorities_in_effect
from .provider_metadata import CA_KEY

CREDENTIAL: Final = "credential"
"""The bind account, the OIDC client's secret, or the SAML service provider's key pair."""
CERTIFICATES: Final = "certificates"
"""The CAs of a directory or an OIDC provider."""
DOCUMENT: Final = "document"
"""A provider's metadata."""


def with_kept(
    ctx: ReconcileContext,
    backend: KeystoneIdentityBackend,
    inputs: RenderInputs,
    files: FilesInEffect,
    keeps: Collection[str],
) -> RenderInputs:
    """Return the inputs with those named in `keeps` taken from `files`, even if their Secrets were deleted."""
    if saml := backend.spec.saml:
        if CREDENTIAL in keeps:
            inputs = _overlay(inputs, pair_secret(backend), {CERTIFICATE: files.certificates, KEY: files.credential})
        if DOCUMENT in keeps:
            inputs = replace(inputs, document=metadata_saml.parse(files.document, saml.idp_entity_id, now=ctx.now()))

    if oidc := backend.spec.oidc:
        if CREDENTIAL in keeps:
            inputs = _overlay(inputs, oidc.client_secret_ref.name, {"clientSecret": client_secret_of(files)})
        if CERTIFICATES in keeps and oidc.ca_bundle_secret_ref:
            authorities = authorities_in_effect(ctx, backend, files.certificates)
            inputs = _overlay(inputs, oidc.ca_bundle_secret_ref.name, {CA_KEY: authorities})
        if DOCUMENT in keeps:
            inputs = replace(inputs, document=metadata_oidc.parse(files.document, oidc.issuer))

    return inputs


def client_secret_of(files: FilesInEffect) -> bytes:
    try:
        return text_at(json.loads(files.credential), "client_secret").encode()
    except ValueError:  # the published Secret was edited by hand
        return b""


def _overlay(inputs: RenderInputs, name: str, values: Data) -> RenderInputs:
    return replace(inputs, secrets={**inputs.secrets, name: {**(inputs.secrets.get(name) or {}), **values}})
