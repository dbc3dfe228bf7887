"""Find the Keystone, the backends and the projects that the user's manifests already declare."""

from collections.abc import Sequence
from dataclasses import dataclass

from moorage.app.plan.resources import admit
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, Key, key_of, value_at
from moorage.keystone.connection.reference import EXTERNAL_KEYSTONES, KEYSTONES, keystone_key, keystone_type
from moorage.keystone.roles.allowed_roles import AllowedRoles
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.keystone.types.project import KIND as PROJECT
from moorage.keystone.types.project import KeystoneProject
from moorage.runtime.manifests.definitions import Manifest, keep_last


@dataclass(frozen=True)
class Folder:
    """One Keystone's resources.

    Args:
        taken: the names of all KeystoneProjects in its namespace.
        attached: the manifests of its backends and projects.
        definitions: every manifest that was read, including repeated ones.
    """

    kind: str
    keystone: Key
    backends: list[KeystoneIdentityBackend]
    projects: list[KeystoneProject]
    taken: set[str]
    allows_cleartext: bool
    allowed_roles: AllowedRoles
    attached: list[Manifest]
    definitions: Sequence[Manifest]


def read_folder(definitions: Sequence[Manifest], name: str | None, is_external: bool, namespace: str | None) -> Folder:
    """Select the one Keystone that matches the options. Without a match, the options describe it."""
    manifests = keep_last(definitions).manifests
    parents = {(item.kind, item.key): item.object for item in manifests if item.kind.endswith(KEYSTONES.kind)}
    objects = admit([item for item in manifests if item.kind in (BACKEND.kind, PROJECT.kind)], []).values()

    matches = {
        (kind, key)
        for kind, key in (*parents, *map(_parent, objects))
        if name in (None, key.name) and namespace in (None, key.namespace)
        if kind == EXTERNAL_KEYSTONES.kind or not is_external
    }
    if len(matches) > 1:
        listed = ", ".join(f"{kind} {key}" for kind, key in sorted(matches))
        raise InputError(
            "manifests", f"have several Keystones: {listed}", "Choose one with --keystone, -n or --external"
        )

    default_kind = EXTERNAL_KEYSTONES.kind if is_external else KEYSTONES.kind
    kind, key = matches.pop() if matches else (default_kind, Key(namespace or "openstack", name or "keystone"))

    own = [obj for obj in objects if _parent(obj) == (kind, key)]
    names = {(obj["kind"], key_of(obj)) for obj in own}
    neighbors = [key_of(obj) for obj in objects if obj["kind"] == PROJECT.kind]
    return Folder(
        kind,
        key,
        backends=[BACKEND.parse(obj) for obj in own if obj["kind"] == BACKEND.kind],
        projects=[PROJECT.parse(obj) for obj in own if obj["kind"] == PROJECT.kind],
        taken={item.name for item in neighbors if item.namespace == key.namespace},
        allows_cleartext=value_at(parents.get((kind, key)), "spec", "allowCleartext") is True,
        allowed_roles=AllowedRoles.of(parents.get((kind, key))),
        attached=[item for item in manifests if (item.kind, item.key) in names],
        definitions=definitions,
    )


def _parent(obj: JsonObject) -> tuple[str, Key]:
    return keystone_type(obj).kind, keystone_key(obj)
