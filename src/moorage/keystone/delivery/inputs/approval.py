"""Identify the files that `status.approved` covers, and read its settings and their inputs.

An approval names Secrets by their versions, so that it reveals nothing about a password. It covers no later version.
"""

from collections.abc import Collection
from dataclasses import replace

from moorage.core.digest import content_hash, json_digest
from moorage.core.meta import Key, text_at
from moorage.keystone.backend_settings.render import Projected, Projection
from moorage.keystone.backend_settings.render_inputs import Data, Document, RenderInputs
from moorage.keystone.delivery.records.accepted import accepted_backend, read_settings
from moorage.keystone.delivery.records.proposal import Proposal
from moorage.keystone.types.backend import Approval, KeystoneIdentityBackend
from moorage.kube.resources import SECRETS
from moorage.runtime.context import ReconcileContext

from . import provider_metadata
from .kept_inputs import CERTIFICATES, CREDENTIAL, with_kept
from .ldap_files import with_mounted_secrets
from .observe_files import files_in_effect, ldap_files, live_inputs, secret_versions


def ldap_proposal(
    ctx: ReconcileContext, backend: KeystoneIdentityBackend, inputs: RenderInputs, desired: Projection
) -> Proposal:
    """Identify the files that `inputs` render, and those that they replace. Do not await after reading `inputs`."""
    if not isinstance(desired, Projected):
        return Proposal(backend)

    keeps = (CREDENTIAL, CERTIFICATES) if inputs.is_removal else ()
    versions = [] if keeps else secret_versions(ctx, backend)
    revision = json_digest([backend.metadata.uid, _public_digest(desired.files), versions])[:16]

    in_effect = ldap_files(ctx, backend)
    replaces = _public_digest(in_effect) if in_effect and not desired.stands_in(in_effect) else None
    return Proposal(backend, revision, replaces, keeps)


def _public_digest(files: Data) -> str:
    """Identify LDAP files without their password, and without the comment that counts the domain's renewals."""
    lines = {name: content.splitlines() for name, content in files.items()}
    public = {
        name: b"\n".join(line for line in found if not line.startswith((b"password", b"#")))
        for name, found in lines.items()
    }
    return content_hash(public)[:16]


def provider_proposal(
    ctx: ReconcileContext, backend: KeystoneIdentityBackend, inputs: RenderInputs, keeps: Collection[str] = ()
) -> Proposal:
    """Identify a provider's metadata and Secrets. Do not await after reading `inputs`.

    The SAML key pair is left out, because the provider is not tested with it and the Keystone may replace it.
    """
    if not isinstance(inputs.document, Document):
        return Proposal(backend)

    oidc = backend.spec.oidc
    references = {CREDENTIAL: oidc.client_secret_ref, CERTIFICATES: oidc.ca_bundle_secret_ref} if oidc else {}
    keys = [Key(backend.metadata.namespace, ref.name) for use, ref in references.items() if ref and use not in keeps]
    versions = [text_at(ctx.cache.get(SECRETS, key), "metadata", "resourceVersion") for key in keys]

    document = content_hash({"document": inputs.document.content})
    return Proposal(backend, json_digest([backend.metadata.uid, document, versions])[:16], keeps=tuple(keeps))


def settings_in(backend: KeystoneIdentityBackend, approval: Approval | None) -> KeystoneIdentityBackend:
    """Return the backend with an approval's settings, or else with those in effect.

    A backend that has neither keeps its spec, from which nothing is rolled out.
    """
    spec = read_settings(backend, approval.settings) if approval and approval.settings else None
    if spec is not None:
        return backend.model_copy(update={"spec": spec})
    return accepted_backend(backend) or backend


def inputs_of(ctx: ReconcileContext, backend: KeystoneIdentityBackend, keeps: Collection[str]) -> RenderInputs:
    """Read a backend's inputs as they are now, except for those that it `keeps` from its files in effect."""
    inputs = live_inputs(ctx, backend)
    if backend.spec.type == "LDAP":
        if not keeps:
            return inputs
        secrets = with_mounted_secrets(backend, dict(inputs.secrets), ldap_files(ctx, backend) or {})
        return replace(inputs, secrets=secrets, is_removal=True)

    if backend.metadata.deletion_timestamp:
        return inputs

    files = files_in_effect(ctx, backend)
    document = provider_metadata.known(ctx, backend, inputs.secrets, files.document if files else None)
    inputs = replace(inputs, document=document)
    return with_kept(ctx, backend, inputs, files, keeps) if files else inputs
