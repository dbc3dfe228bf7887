"""The PocketIDUserGroup controller and its watches."""

from collections.abc import Iterable
from typing import Final

from moorage.core.meta import JsonObject, Key, key_of, status_of
from moorage.core.outcome import Outcome
from moorage.kube.resources import SECRETS
from moorage.pocketid import metrics
from moorage.pocketid.lifecycle.client_factory import expire_lists
from moorage.pocketid.lifecycle.report import with_ready_metric
from moorage.pocketid.lifecycle.watches import (
    client_refs,
    group_refs,
    instance_of,
    instance_watch,
    reference_index,
    referenced_keys,
    successor_watch,
)
from moorage.pocketid.types.oidcclient import KIND as CLIENT
from moorage.pocketid.types.user import KIND as USER
from moorage.pocketid.types.usergroup import FINALIZER, KIND
from moorage.runtime.spec import Caches, ControllerSpec, Index, Report, Watch, by_index, no_keys

from .apply import apply
from .decide import decide
from .observe import BY_NAMED_GROUP, observe
from .report import report
from .state import GroupState, Plan


def _users_of(group: JsonObject) -> Iterable[JsonObject]:
    return (group["spec"].get("users") or {}).get("userRefs") or ()


def _member_names(group: JsonObject) -> Iterable[str]:
    users = group["spec"].get("users") or {}
    return [item.casefold() for field in ("usernames", "userIDs") for item in users.get(field) or ()]


_NAMING: Final = reference_index(CLIENT.resource, BY_NAMED_GROUP, group_refs)
_LISTING: Final = reference_index(KIND.resource, "pocketid-group-by-listed-client", client_refs)
_USER_REFS: Final = reference_index(KIND.resource, "pocketid-group-by-user", _users_of)
_MEMBER_NAMES: Final = Index(KIND.resource, "pocketid-group-by-person", _member_names, declared=True)
_GROUPS_BY_USER: Final = by_index(KIND.resource, _USER_REFS.name)
_LISTED_BY: Final = by_index(KIND.resource, _LISTING.name)
_NAMED_BY: Final = referenced_keys(_NAMING)


def _of_client(client: JsonObject, caches: Caches) -> Iterable[Key]:
    """Groups that the client names, and groups that list it."""
    return {*_NAMED_BY(client, caches), *_LISTED_BY(client, caches)}


def _of_user(user: JsonObject, caches: Caches) -> Iterable[Key]:
    """Groups that name the resource, or its user by name or id."""
    yield from _GROUPS_BY_USER(user, caches)
    for field in ("username", "userID"):
        if called := status_of(user).get(field):
            yield from map(key_of, caches.list(KIND.resource, index=_MEMBER_NAMES.name, value=called.casefold()))


def _report_with_metrics(state: GroupState, outcome: Outcome) -> Report:
    result = report(state, outcome)
    if (count := result.status.get("totalUserCount")) is not None:
        metrics.MEMBERS.set(state.resource.key, count)
    return result


CONTROLLER: Final[ControllerSpec[GroupState, Plan]] = ControllerSpec(
    name="pocketidusergroup",
    kind=KIND,
    finalizer=FINALIZER,
    server=instance_of,
    forget_reads=expire_lists,
    observe=observe,
    decide=decide,
    apply=apply,
    report=with_ready_metric(KIND, _report_with_metrics),
    watches=(
        instance_watch(KIND),
        successor_watch(KIND),
        Watch(CLIENT.resource, _of_client),
        Watch(USER.resource, _of_user),
        Watch(SECRETS, no_keys),
    ),
    indices=(_NAMING, _LISTING, _USER_REFS, _MEMBER_NAMES),
)
