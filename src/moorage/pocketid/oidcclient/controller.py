"""The PocketIDOIDCClient controller and its watches.

Referenced Secrets and ConfigMaps are not watched; every reconcile reads them again.
"""

from collections.abc import Iterable
from typing import Final

from moorage.core.conditions import ready_reason
from moorage.core.meta import JsonObject, Key, key_of, status_of
from moorage.core.outcome import Outcome
from moorage.kube.resources import SECRETS
from moorage.pocketid.lifecycle.client_factory import expire_lists
from moorage.pocketid.lifecycle.watches import (
    api_refs,
    client_refs,
    group_refs,
    instance_of,
    instance_watch,
    reference_index,
    referenced_keys,
)
from moorage.pocketid.tenancy.client_conflicts import BY_CLAIM, BY_HOLDER, claims, holder
from moorage.pocketid.types.api import KIND as API
from moorage.pocketid.types.oidcclient import FINALIZER, KIND
from moorage.pocketid.types.usergroup import KIND as USER_GROUP
from moorage.runtime.spec import Caches, ControllerSpec, Index, Report, Watch, by_index, owned

from . import metrics
from .apply import apply
from .decide import decide
from .observe import observe
from .plans import Plan
from .registration.decide_config import OPENING_HELD
from .registration.observe_groups import BY_LISTED
from .report import report
from .state import ClientState

BY_GROUP: Final = "pocketid-client-by-group"
BY_API: Final = "pocketid-client-by-api"


_LISTING: Final = reference_index(USER_GROUP.resource, BY_LISTED, client_refs)
_NAMING: Final = reference_index(KIND.resource, BY_GROUP, group_refs)
_USING: Final = reference_index(KIND.resource, BY_API, api_refs)
_WAITING: Final = Index(KIND.resource, BY_HOLDER, holder)
_BY_REASON: Final = Index(KIND.resource, "pocketid-client-by-reason", lambda client: [ready_reason(client)])
_HOLDER: Final = referenced_keys(_WAITING)
_NAMED_BY: Final = by_index(KIND.resource, _NAMING.name)
_LISTED_BY: Final = referenced_keys(_LISTING)


def _by_group(group: JsonObject, caches: Caches) -> Iterable[Key]:
    """Clients that name the group, those that it lists, and those that it may keep from opening."""
    held = caches.list(KIND.resource, index=_BY_REASON.name, value=OPENING_HELD)
    return [*_NAMED_BY(group, caches), *_LISTED_BY(group, caches), *map(key_of, held)]


def _reference_changed(old: JsonObject | None, new: JsonObject | None) -> bool:
    return old is None or new is None or _read(old) != _read(new)


def _read(obj: JsonObject) -> object:
    meta = obj["metadata"]
    status = status_of(obj)
    result = [(item["type"], item["status"], item.get("reason")) for item in status.get("conditions") or ()]
    ids = tuple(
        status.get(name) for name in ("groupID", "apiID", "resource", "permissions", "instance", "inheritedNamespaces")
    )
    return meta.get("generation"), meta.get("deletionTimestamp"), ids, result


def _conflicting_clients(client: JsonObject, caches: Caches) -> Iterable[Key]:
    """Enqueue the other resources that claim the same client."""
    yield from _HOLDER(client, caches)
    for claim in claims(client):
        for item in caches.list(KIND.resource, index=BY_CLAIM, value=claim):
            if item["metadata"].get("uid") != client["metadata"].get("uid"):
                yield key_of(item)


def _claim_changed(old: JsonObject | None, new: JsonObject | None) -> bool:
    return old is None or new is None or _claims(old) != _claims(new)


def _claims(obj: JsonObject) -> object:
    meta = obj["metadata"]
    status = status_of(obj)
    has = status.get("clientID"), status.get("moving"), status.get("heldBackBy")
    return meta.get("uid"), meta.get("generation"), has, bool(meta.get("deletionTimestamp"))


def _report_with_metrics(state: ClientState, outcome: Outcome) -> Report:
    result = report(state, outcome)
    metrics.observe(state, ready=all(item.is_true for item in result.conditions))
    return result


CONTROLLER: Final[ControllerSpec[ClientState, Plan]] = ControllerSpec(
    name="pocketidoidcclient",
    kind=KIND,
    finalizer=FINALIZER,
    server=instance_of,
    forget_reads=expire_lists,
    observe=observe,
    decide=decide,
    apply=apply,
    report=_report_with_metrics,
    watches=(
        instance_watch(KIND),
        Watch(USER_GROUP.resource, _by_group, _reference_changed),
        Watch(API.resource, by_index(KIND.resource, _USING.name), _reference_changed),
        Watch(SECRETS, owned(KIND)),
        Watch(KIND.resource, _conflicting_clients, _claim_changed),
    ),
    indices=(
        Index(KIND.resource, BY_CLAIM, claims),
        _NAMING,
        _USING,
        _LISTING,
        _WAITING,
        _BY_REASON,
    ),
    rounds=80,
)
