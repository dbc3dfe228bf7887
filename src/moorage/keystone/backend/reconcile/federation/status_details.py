"""Read the informational status of a federated backend from the cache."""

from cryptography import x509

from moorage.core.meta import JsonObject, Key
from moorage.core.timestamps import format_timestamp
from moorage.keystone.backend.settings.compare import conflicts
from moorage.keystone.backend.settings.federation.sidecar import METADATA_SUFFIX
from moorage.keystone.backend.settings.mappings import open_claims
from moorage.keystone.backend.settings.reference import BY_KEYSTONE, keystone_id
from moorage.keystone.backend.settings.render_inputs import Document, RenderInputs
from moorage.keystone.backend.settings.saml.variant import pair_secret
from moorage.keystone.types.backend import KIND, KeystoneIdentityBackend
from moorage.kube.resources import SECRETS
from moorage.runtime.context import ReconcileContext

from .state import FederationState, StatusDetails


def details_of(ctx: ReconcileContext, state: FederationState, obj: JsonObject, inputs: RenderInputs) -> StatusDetails:
    backend = state.in_effect
    return StatusDetails(
        document=inputs.document if isinstance(inputs.document, Document) else None,
        sp_metadata=_sp_metadata(ctx, backend),
        sp_expiry=_certificate_expiry(backend, inputs),
        cautions=() if state.terminating else _cautions(ctx, backend, obj),
    )


def _sp_metadata(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> str:
    """Report the Secret as soon as it exists, so that it can be registered at the provider early."""
    if backend.spec.type != "SAML" or backend.spec.keystone_ref.is_external:
        return ""
    name = f"{backend.spec.keystone_ref.name}{METADATA_SUFFIX}"
    return name if ctx.cache.get(SECRETS, Key(backend.metadata.namespace, name)) else ""


def _certificate_expiry(backend: KeystoneIdentityBackend, inputs: RenderInputs) -> str:
    """Return the expiry of the service provider certificate, or "" if it is unreadable."""
    if backend.spec.saml is None:
        return ""
    data = inputs.secrets.get(pair_secret(backend)) or {}
    try:
        end = x509.load_pem_x509_certificates(data.get("tls.crt", b""))[0].not_valid_after_utc
    except ValueError, IndexError:
        return ""
    return format_timestamp(end)


def _cautions(ctx: ReconcileContext, backend: KeystoneIdentityBackend, obj: JsonObject) -> tuple[str, ...]:
    """Repeat admission's warnings about mappings, and the errors that a stored rule is spared.

    The warnings include those caused by backends added later.
    """
    attached = ctx.cache.list(KIND.resource, index=BY_KEYSTONE, value=keystone_id(obj))
    found = conflicts.check(backend, conflicts.others(obj, attached))
    warnings = (item for item in found if isinstance(item, str) and item.startswith("spec.mappings"))
    return (*(f"{error.path}: {error.detail}" for error in open_claims.refusals(backend.spec)), *warnings)
