"""Read the inputs of the settings that the gate tests."""

from dataclasses import replace

from moorage.core.meta import JsonObject
from moorage.keystone.backend_settings.render import project
from moorage.keystone.backend_settings.render_inputs import RenderInputs
from moorage.keystone.delivery.inputs import provider_metadata
from moorage.keystone.delivery.inputs.approval import ldap_proposal, provider_proposal
from moorage.keystone.delivery.inputs.ldap_files import with_mounted_secrets
from moorage.keystone.delivery.inputs.observe_files import files_in_effect, ldap_files, live_inputs
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.runtime.context import ReconcileContext


def read_inputs(ctx: ReconcileContext, backend: KeystoneIdentityBackend, *, is_removal: bool = False) -> RenderInputs:
    """Read the backend's Secrets and metadata, and start a fetch of the metadata if one is due.

    A removal from a held edit keeps the Secrets' values that are in effect, because the hold may be about a Secret.
    """
    inputs = live_inputs(ctx, backend)
    if is_removal:
        secrets = with_mounted_secrets(backend, dict(inputs.secrets), ldap_files(ctx, backend) or {})
        return replace(inputs, secrets=secrets, is_removal=True)
    if backend.spec.type == "LDAP":
        return inputs

    if backend.metadata.deletion_timestamp:
        provider_metadata.forget(ctx, backend.key)
        return inputs

    in_effect = files_in_effect(ctx, backend)  # its document is used after a restart, until the first fetch completes
    document = provider_metadata.lookup(ctx, backend, inputs.secrets, in_effect.document if in_effect else None)
    return replace(inputs, document=document)


def untested_approval(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> JsonObject:
    """Approve a backend's settings as they are, to rebuild the lost files of settings that are in effect."""
    inputs = read_inputs(ctx, backend)
    if backend.spec.ldap:
        return ldap_proposal(ctx, backend, inputs, project(backend, inputs)).to_status(None)
    return provider_proposal(ctx, backend, inputs).to_status(None)
