"""The PocketIDUser controller. It watches Secrets to pick up new values and restore the ones it owns."""

from collections.abc import Iterable
from typing import Final

from moorage.core.meta import JsonObject, Key
from moorage.kube.resources import SECRETS
from moorage.pocketid.lifecycle.client_factory import expire_lists
from moorage.pocketid.lifecycle.report import with_ready_metric
from moorage.pocketid.lifecycle.watches import instance_of, instance_watch, reference_index
from moorage.pocketid.types.user import FINALIZER, KIND
from moorage.pocketid.types.usergroup import FINALIZER as GROUP_FINALIZER
from moorage.runtime.spec import Caches, ControllerSpec, Index, Watch, by_index, owned

from .apply import apply
from .decide import decide
from .observe import KEYS_BY_USER, PROFILE_FIELDS, observe, owner_of_keys
from .report import report
from .state import Plan, UserState


def _secrets_of(user: JsonObject) -> Iterable[JsonObject]:
    spec = user["spec"]
    if spec.get("userInfoSecretRef"):
        yield {"name": spec["userInfoSecretRef"]["name"]}
    for name in PROFILE_FIELDS:
        source = (spec.get(name) or {}).get("valueFrom") or {}
        if secret := source.get("secretKeyRef", source).get("name"):
            yield {"name": secret}


_READING: Final = reference_index(KIND.resource, "pocketid-user-by-secret", _secrets_of)
_READ_BY: Final = by_index(KIND.resource, _READING.name)
_OWNING: Final = owned(KIND)


def _of_secret(secret: JsonObject, caches: Caches) -> Iterable[Key]:
    return {*_READ_BY(secret, caches), *_OWNING(secret, caches)}


CONTROLLER: Final[ControllerSpec[UserState, Plan]] = ControllerSpec(
    name="pocketiduser",
    kind=KIND,
    finalizer=FINALIZER,
    inherited_finalizers=(GROUP_FINALIZER,),  # pocket-id-operator puts it on every member of a group
    server=instance_of,
    forget_reads=expire_lists,
    observe=observe,
    decide=decide,
    apply=apply,
    report=with_ready_metric(KIND, report),
    watches=(instance_watch(KIND), Watch(SECRETS, _of_secret)),
    indices=(_READING, Index(SECRETS, KEYS_BY_USER, owner_of_keys)),
)
