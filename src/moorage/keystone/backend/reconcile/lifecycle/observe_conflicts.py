"""Find the backends that take priority over this one, or that adopt its domain.

Admission only warns about shared settings that differ, and it can be bypassed.
"""

from collections.abc import Iterator
from typing import Final

from moorage.core.meta import JsonObject
from moorage.keystone.backend.reconcile.state import ConflictingBackend
from moorage.keystone.backend_settings.compare import conflicts
from moorage.keystone.backend_settings.compare.precedence import precedence
from moorage.keystone.connection.reference import BY_KEYSTONE, keystone_id
from moorage.keystone.delivery.records.mount import Mount
from moorage.keystone.delivery.records.unparseable import without_spec
from moorage.keystone.types.backend import KIND, KeystoneIdentityBackend
from moorage.runtime.context import ReconcileContext

BY_DOMAIN: Final = "backend-by-domain"
"""Index of backends by namespace, Keystone and lowercase domain name."""


def domain_of(obj: JsonObject) -> Iterator[str]:
    yield f"{keystone_id(obj)}/{obj['spec']['domain']['name'].lower()}"


def conflicts_of(
    ctx: ReconcileContext, backend: KeystoneIdentityBackend, obj: JsonObject, mount: Mount
) -> tuple[ConflictingBackend, ...]:
    """Return the conflicts that this backend loses. A mounted one has none; a terminating one only over its domain."""
    terminating = bool(backend.metadata.deletion_timestamp)
    if mount.current if not terminating else backend.spec.type != "LDAP":
        return ()
    found: list[ConflictingBackend] = []
    for other in conflicts.others(obj, _candidates(ctx, backend, obj)):
        why = "; ".join(conflicts.between(backend, other))
        if why and precedence(without_spec(other)) < precedence(backend):
            found.append(ConflictingBackend(other["metadata"]["name"], why))
    return tuple(sorted(found, key=lambda conflict: conflict.name))


def successors_of(ctx: ReconcileContext, obj: JsonObject) -> tuple[str, ...]:
    """Return the backends that adopt a terminating backend's domain, even if they have not found it yet."""
    if not obj["metadata"].get("deletionTimestamp"):
        return ()
    (value,) = domain_of(obj)
    others = conflicts.others(obj, ctx.cache.list(KIND.resource, index=BY_DOMAIN, value=value))
    return tuple(sorted(item["metadata"]["name"] for item in others if item["spec"]["domain"].get("mode") == "Adopt"))


def _candidates(ctx: ReconcileContext, backend: KeystoneIdentityBackend, obj: JsonObject) -> tuple[JsonObject, ...]:
    """Use the narrow index for LDAP backends. There may be thousands, and only their domains can conflict."""
    if backend.spec.type == "LDAP":
        (value,) = domain_of(obj)
        return ctx.cache.list(KIND.resource, index=BY_DOMAIN, value=value)
    return ctx.cache.list(KIND.resource, index=BY_KEYSTONE, value=keystone_id(obj))
