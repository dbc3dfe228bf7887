"""Resolve a backend's cephx key, and derive the CredentialsReady condition that gates its projection."""

from typing import Final

from moorage.cinder import ceph
from moorage.cinder.types.backend import CinderBackend
from moorage.core.conditions import Condition, false, is_ready, true
from moorage.core.meta import JsonObject, Key, ResourceType
from moorage.core.secret import SecretText
from moorage.kube.errors import Forbidden, NotFound
from moorage.openstack.kinds import SECRET
from moorage.runtime.context import ReconcileContext

CREDENTIALS_READY: Final = "CredentialsReady"
_EXTERNAL_SECRETS: Final = tuple(
    ResourceType("external-secrets.io", version, "ExternalSecret", "externalsecrets") for version in ("v1", "v1beta1")
)


async def resolve_key(ctx: ReconcileContext, backend: CinderBackend) -> tuple[Condition, SecretText | None]:
    if backend.spec.type == "NFS":
        return true(CREDENTIALS_READY, "CredentialsNotRequired", "an NFS export needs no credentials"), None
    if backend.spec.rbd is None:
        return _waiting("spec.rbd is not set; no RBD key to resolve"), None

    name = Key(backend.metadata.namespace, backend.spec.rbd.key_secret_ref.name)
    secret = ctx.cache.get(SECRET, name)
    key = ceph.read_key(secret, name.name)
    if isinstance(key, SecretText):
        message = f'RBD key Secret "{name.name}" carries the {ceph.USER_KEY} data key'
        return true(CREDENTIALS_READY, "CredentialsAvailable", message), key

    if not key.missing:
        return _waiting(str(key)), None

    external = await _external_secret(ctx, name)
    if external is not None and (secret is None or not is_ready(external)):
        return _waiting(f"waiting for the RBD key Secret to carry the {ceph.USER_KEY} data key"), None
    if secret is None:
        return _waiting(f"RBD key ExternalSecret {name} not found yet"), None
    return _waiting("RBD key Secret exists but is missing expected keys"), None


def _waiting(message: str) -> Condition:
    return false(CREDENTIALS_READY, "WaitingForCredentials", message)


async def _external_secret(ctx: ReconcileContext, key: Key) -> JsonObject | None:
    """Read the ExternalSecret with this key, or return None.

    This only refines a message, so a missing CRD or permission counts as no ExternalSecret.
    """
    for resource in _EXTERNAL_SECRETS:
        try:
            return await ctx.client.get(resource, key)
        except NotFound, Forbidden:
            continue
    return None
