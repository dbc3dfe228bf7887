"""Find an instance's dependents and API key Secrets in the cache."""

from collections.abc import Iterable
from typing import Final

from moorage.core.meta import JsonObject, Key, is_terminating, key_of, status_of
from moorage.kube.resources import SECRETS
from moorage.pocketid.lifecycle.credentials import key_source
from moorage.pocketid.types.api import KIND as API
from moorage.pocketid.types.instance import KEY_FINALIZER, KIND
from moorage.pocketid.types.oidcclient import KIND as CLIENT
from moorage.pocketid.types.user import KIND as USER
from moorage.pocketid.types.usergroup import KIND as USER_GROUP
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Caches

from .state import Dependents, KeySecrets

DEPENDENT_KINDS: Final = (CLIENT, USER_GROUP, API, USER)
BY_INSTANCE: Final = "pocketid-by-instance"
HELD_KEYS: Final = "pocketid-held-keys"


def instance_of(obj: JsonObject) -> Iterable[str]:
    """Index a resource by its bound instance and by any instances involved in a move."""
    status = status_of(obj)
    bound = [status.get("instance"), *(item["instance"] for item in status.get("moving") or ())]
    yield from dict.fromkeys(f"{item['namespace']}/{item['name']}" for item in bound if item)


def held_in(secret: JsonObject) -> Iterable[str]:
    """Index Secrets with the API key finalizer by namespace."""
    if KEY_FINALIZER in (secret["metadata"].get("finalizers") or ()):
        yield secret["metadata"]["namespace"]


def dependents_of(ctx: ReconcileContext, key: Key) -> Dependents:
    found = [
        (f"{kind.kind} {key_of(obj)}", is_terminating(obj))
        for kind in DEPENDENT_KINDS
        for obj in ctx.cache.list(kind.resource, index=BY_INSTANCE, value=str(key))
    ]
    leaving = tuple(sorted(name for name, leaves in found if leaves))
    return Dependents(leaving, tuple(sorted(name for name, leaves in found if not leaves)))


def namespaces_of_dependents(ctx: ReconcileContext, key: Key) -> Iterable[str]:
    for kind in DEPENDENT_KINDS:
        yield from (key_of(obj).namespace for obj in ctx.cache.list(kind.resource, index=BY_INSTANCE, value=str(key)))


def keys_for(ctx: ReconcileContext, instance: JsonObject) -> KeySecrets:
    key = key_of(instance)
    others = {
        key_source(item)[0]
        for item in ctx.cache.list(KIND.resource, key.namespace)
        if item["spec"].get("external") is not None and key_of(item) != key
    }
    own = key_source(instance)[0] if instance["spec"].get("external") is not None else None
    held = ctx.cache.list(SECRETS, index=HELD_KEYS, value=key.namespace)
    spare = tuple(item for item in held if key_of(item) != own and key_of(item) not in others)
    return KeySecrets(ctx.cache.get(SECRETS, own) if own is not None else None, own in others, spare)


def binding_changed(old: JsonObject | None, new: JsonObject | None) -> bool:
    return new is None or (old is not None and [*instance_of(old)] != [*instance_of(new)])


def unblocked_instances(obj: JsonObject, caches: Caches) -> Iterable[Key]:
    """Enqueue a terminating instance once its last dependent is gone."""
    for name in instance_of(obj):
        key = Key(*name.split("/", 1))
        instance = caches.get(KIND.resource, key)
        if instance is None or not is_terminating(instance):
            continue
        if not any(caches.list(kind.resource, index=BY_INSTANCE, value=name) for kind in DEPENDENT_KINDS):
            yield key
