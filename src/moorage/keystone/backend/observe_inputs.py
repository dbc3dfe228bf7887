"""Read a backend's render inputs from the caches. Both controllers use this, so they render the same bytes."""

from __future__ import annotations

from collections.abc import Mapping

from moorage.core.meta import Key
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.kube.resources import DEPLOYMENTS
from moorage.runtime.context import ReconcileContext

from .federation import metadata as documents
from .federation.sidecar import data_key
from .observe_mount import VOLUMES, data_of, mounted_secret
from .render import VARIANTS, secret_names
from .render_inputs import Data, Document, Fault, Materials


def materials_of(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> Materials:
    namespace = backend.metadata.namespace
    secrets = {name: data_of(ctx, namespace, name) for name in secret_names(backend)}
    if backend.spec.type == "LDAP":
        return Materials(secrets)
    return Materials(secrets, _base(ctx, backend), _document(ctx, backend, secrets))


def _base(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> str:
    """Return the public URL without `/v3`, or "" if the Keystone does not exist."""
    obj = ctx.cache.get(KEYSTONE.resource, Key(backend.metadata.namespace, backend.spec.keystone_ref.name))
    return "" if obj is None else KEYSTONE.parse(obj).public_base


def _document(
    ctx: ReconcileContext, backend: KeystoneIdentityBackend, secrets: Mapping[str, Data | None]
) -> Document | Fault | None:
    if backend.metadata.deletion_timestamp:
        documents.forget(ctx, backend.key)
        return None
    return documents.look(ctx, backend, secrets, _last_good(ctx, backend))


def _last_good(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> bytes | None:
    """Return the mounted document, which is used after a restart until the first fetch completes."""
    namespace = backend.metadata.namespace
    deployment = ctx.cache.get(DEPLOYMENTS, Key(namespace, backend.spec.keystone_ref.name))
    name = mounted_secret(deployment, VOLUMES[backend.spec.type]) if deployment else ""
    key = data_key(backend, VARIANTS[backend.spec.type].document)
    return (data_of(ctx, namespace, name, (key,)) or {}).get(key) if name else None
