"""Keep the children that cannot be recreated when a Keystone is deleted: its embedded database and its keys."""

from collections.abc import Callable, Iterator
from typing import Final

from moorage.core.meta import JsonObject, Key, ResourceType, ref_of, text_at
from moorage.keystone.backend_settings.federation.sidecar import PAIR_SUFFIX
from moorage.keystone.types.service import PROFILE
from moorage.openstack.kinds import PVC, SECRET
from moorage.runtime.retention import PatchOwner, Retention

RETAINED: Final = {
    (PVC, "-data"): "the database",
    (SECRET, "-credential-keys"): "the keys of stored credentials",
    (SECRET, "-fernet-keys"): "the token keys",
    (SECRET, PAIR_SUFFIX): "the SAML key pair",
}
"""What each child holds, by kind and name suffix."""


def retention_of(keystone: JsonObject) -> Retention:
    """Read the policy from a stored object, which need not be valid."""
    labels = PROFILE.labels(keystone["metadata"]["name"])
    return Retention(ref_of(keystone), labels, delete=text_at(keystone, "spec", "deletionPolicy") == "Delete")


def corrections(retention: Retention, child: Callable[[ResourceType, str], JsonObject | None]) -> Iterator[PatchOwner]:
    """Yield the patches that make the children follow the policy. `child` looks one up by name."""
    for kind, suffix in RETAINED:
        if patch := retention.correction(kind, child(kind, retention.owner.key.name + suffix)):
            yield patch


def keystones_named_by(obj: JsonObject) -> Iterator[Key]:
    """Yield the Keystone that would use this object, which has no owner reference to tell."""
    meta = obj["metadata"]
    for _, suffix in RETAINED:
        if meta["name"].endswith(suffix):
            yield Key(meta["namespace"], meta["name"].removesuffix(suffix))
