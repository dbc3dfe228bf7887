"""Find one backend's share of the CA file that all OIDC backends of a Keystone are served with."""

from collections.abc import Iterator

from moorage.core.meta import status_of, text_at
from moorage.keystone.backend_settings.ca_bundles import UnusableBundle, certificates
from moorage.keystone.types.backend import KIND, KeystoneIdentityBackend
from moorage.runtime.context import ReconcileContext

from .observe_files import data_of
from .provider_metadata import CA_KEY


def authorities_in_effect(ctx: ReconcileContext, backend: KeystoneIdentityBackend, bundle: bytes) -> bytes:
    """Return the backend's CA certificates from the bundle in effect.

    The bundle names no owners, so this leaves out the certificates that only other backends declare.
    """
    reference = backend.spec.oidc.ca_bundle_secret_ref if backend.spec.oidc else None
    if reference is None:
        return b""

    own = _declared(ctx, backend.metadata.namespace, reference.name)
    in_effect = _certificates(bundle)
    if set(in_effect) != set(own):
        foreign = set(_of_other_backends(ctx, backend)) - set(own)
        in_effect = tuple(item for item in in_effect if item not in foreign) or in_effect

    return b"".join(own if set(in_effect) == set(own) else in_effect)  # another order would restart the pods


def _of_other_backends(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> Iterator[bytes]:
    namespace, name = backend.key
    for obj in ctx.cache.list(KIND.resource):
        if obj["metadata"]["namespace"] != namespace or obj["metadata"]["name"] == name:
            continue
        if text_at(obj, "spec", "keystoneRef", "name") != backend.spec.keystone_ref.name:
            continue
        if "accepted" not in status_of(obj):
            continue  # it may not be served, and then adds nothing to the file
        if secret := text_at(obj, "spec", "oidc", "caBundleSecretRef", "name"):
            yield from _declared(ctx, namespace, secret)


def _declared(ctx: ReconcileContext, namespace: str, secret: str) -> tuple[bytes, ...]:
    data = data_of(ctx, namespace, secret, (CA_KEY,)) or {}
    return _certificates(data.get(CA_KEY, b""))


def _certificates(bundle: bytes) -> tuple[bytes, ...]:
    try:
        return certificates(bundle)
    except UnusableBundle:
        return ()
