"""Check the Secrets and ConfigMaps that the pod reads itself.

The old pod stops first, so a missing one is an outage.
"""

from moorage.core.meta import JsonObject, Key
from moorage.kube.errors import NotFound
from moorage.kube.resources import CONFIG_MAPS, SECRETS
from moorage.pocketid.types.instance import PocketIDInstance
from moorage.pocketid.types.named_objects import NamedObject, named_objects
from moorage.runtime.context import ReconcileContext

from .children import ENCRYPTION_KEY, name_of


async def missing_pod_inputs(ctx: ReconcileContext, instance: PocketIDInstance) -> tuple[str, ...]:
    """Return an error message for each required object or key that does not exist."""
    spec = dict(instance.spec.to_wire())
    if ctx.cache.get(SECRETS, Key(instance.metadata.namespace, name_of(instance, ENCRYPTION_KEY))):
        spec.pop("encryptionKey", None)  # the pod gets the held key, whatever this field names

    errors = []
    for item in named_objects(spec):
        # The operator copies the Secrets of all other fields, and checks them when it does.
        read_by_pod = item.kind == "ConfigMap" or item.path.startswith(("spec.env[", "spec.podTemplate."))
        if item.optional or not read_by_pod:
            continue

        found = await _read(ctx, instance.metadata.namespace, item)
        if found is None:
            errors.append(f'{item.path}: {item.kind} "{item.name}" does not exist; create it, or correct the name')
        elif item.key and item.key not in (found.get("data") or {}):
            errors.append(f'{item.path}: {item.kind} "{item.name}" has no key "{item.key}"; add it')

    return tuple(errors)


async def _read(ctx: ReconcileContext, namespace: str, item: NamedObject) -> JsonObject | None:
    key = Key(namespace, item.name)
    if item.kind == "Secret":
        return ctx.cache.get(SECRETS, key)

    try:
        return await ctx.client.get(CONFIG_MAPS, key)
    except NotFound:
        return None
