"""Back up each key repository to the secret store, under a path that other keys never use.

The path ends with the UID of the repository's Secret. Rotations keep it, while new keys get a new Secret.
"""

from collections.abc import Mapping
from typing import Final

from moorage.core.meta import JsonObject, controlled_by, is_terminating, key_of, text_at
from moorage.keystone.types.service import Keystone
from moorage.kube.errors import Forbidden
from moorage.openstack.external.feature import Feature, Need
from moorage.openstack.external.kinds import PUSH_SECRET
from moorage.openstack.external.protection import set_policy
from moorage.openstack.external.secret_store import push_secret
from moorage.openstack.kinds import SECRET
from moorage.openstack.types import SecretStoreRef
from moorage.runtime.context import ReconcileContext
from moorage.runtime.pipeline import Satisfied

from .repository import created_at, version_of

_REPOSITORIES: Final = ("fernet-keys", "credential-keys")

Live = Mapping[tuple[str, str], JsonObject]


def key_backup_feature(keystone: Keystone, live: Live) -> Feature:
    """Describe the PushSecrets. Until the key Secrets are among `live`, their paths end with a placeholder."""
    store = keystone.spec.secret_store_ref
    name = keystone.metadata.name
    if store is None:
        unwanted = tuple((PUSH_SECRET, f"{name}-{keys}-backup") for keys in _REPOSITORIES)
        return Feature("KeyBackupReady", "spec.secretStoreRef", unwanted=unwanted)
    paths = {keys: _path(keystone, keys, live) for keys in _REPOSITORIES}
    needs = tuple(_push(keystone, store, keys, path, live) for keys, path in paths.items())
    ready = Satisfied("KeysBackedUp", f"stored as {' and '.join(paths.values())}")
    return Feature("KeyBackupReady", "spec.secretStoreRef", needs, ready)


def _path(keystone: Keystone, keys: str, live: Live) -> str:
    """Return the path in the secret store to which a key repository is backed up.

    A backup that was set up without the UID keeps its path for as long as it has the same Secret.
    """
    name = f"{keystone.metadata.name}-{keys}"
    plain = f"openstack/keystone/{keystone.key}/{keys}"
    secret = live.get((SECRET.kind, name))
    push = live.get((PUSH_SECRET.kind, f"{name}-backup"))
    if secret is None:
        return f"{plain}-<uid>"
    if push is not None and created_at(secret) <= created_at(push):
        paths = [text_at(item, "match", "remoteRef", "remoteKey") for item in push["spec"].get("data") or ()]
        if plain in paths:
            return plain
    return f"{plain}-{secret['metadata']['uid']}"


def _push(keystone: Keystone, store: SecretStoreRef, keys: str, path: str, live: Live) -> Need:
    name = f"{keystone.metadata.name}-{keys}"
    secret = live.get((SECRET.kind, name))
    version = version_of(secret) if secret else ""
    return push_secret(keystone.instance, f"{keys}-backup", store, name, {"remoteRef": {"remoteKey": path}}, version)


async def protect_backups(ctx: ReconcileContext, keystone: JsonObject) -> None:
    """Set `deletionPolicy: None` on the PushSecrets that back up the keys.

    Otherwise, the PushSecrets of a previous operator would erase the backups when they are deleted.
    """
    for keys in _REPOSITORIES:
        name = f"{keystone['metadata']['name']}-{keys}-backup"
        await set_policy(ctx.client, keystone, PUSH_SECRET, name, {"deletionPolicy": "None"})


async def stop_backup(ctx: ReconcileContext, keystone: Keystone, secret: str) -> None:
    """Delete the PushSecret of a missing key Secret, which would otherwise push the next keys over the lost ones."""
    try:
        push = await ctx.read(PUSH_SECRET, keystone.key._replace(name=f"{secret}-backup"))
    except Forbidden:
        if keystone.spec.secret_store_ref is not None:
            raise
        return
    if push is None or is_terminating(push) or not controlled_by(push, keystone.metadata.uid):
        return
    if text_at(push, "spec", "deletionPolicy") == "Delete":  # set by a previous operator; it would erase the backup
        await ctx.patch(PUSH_SECRET, key_of(push), {"spec": {"deletionPolicy": "None"}})
    await ctx.delete(PUSH_SECRET, push)
