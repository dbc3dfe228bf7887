"""Remember what each run removed from the cloud, since a restored database brings it back.

The record is in the same database, so its revision shows how far the cloud went back.
"""

from collections.abc import Iterator, Sequence
from typing import Final

from moorage.apiserver.patch import merge_patch
from moorage.core.meta import JsonObject, is_terminating, key_of, text_at

from .file import Past, State
from .project_history import project_removals, restored_projects
from .record import Record, domain_of

MAX_REVISIONS: Final = 1000


def history_after(old: State, new: State) -> list[Past]:
    """Return the history of `new`, which is about to replace `old`."""
    history = list(old.history)
    if old.revision not in ("", new.revision):
        history.append(Past(revision=old.revision))
    if history:
        removed = removals(old.backends, new.backends).joined(project_removals(old.projects, new.projects))
        history[-1] = history[-1].joined(removed)

    return history[-MAX_REVISIONS:]


def removals(old: Sequence[JsonObject], new: Sequence[JsonObject]) -> Past:
    """Return what the old backends record and the new ones do not, without a revision."""
    removed = Past(revision="")
    successors = {_uid(obj): obj for obj in new}

    for backend in old:
        successor = successors.get(_uid(backend), {})
        if not is_terminating(backend) and (not successor or is_terminating(successor)):
            removed.backends.append(backend)

        if groups := list(_removed_roles(backend, successor)):
            removed.groups[_uid(backend)] = groups
        if providers := _providers_beside(_applied(backend, "identityProviders"), successor):
            removed.providers[_uid(backend)] = providers

    return removed


def is_behind(record: Record, state: State) -> bool:
    return record.revision != state.recorded and any(past.revision == record.revision for past in state.history)


def with_restored_objects(state: State, record: Record) -> State:
    """Record again what was removed after the cloud's revision, so that the controllers remove it again."""
    revisions = [past.revision for past in state.history]
    undone = state.history[revisions.index(record.revision) :]

    missing = set(record.domains.values()) - set(map(_uid, state.backends))
    returned = {domain_of(obj): obj for past in state.history for obj in past.backends if _uid(obj) in missing}

    # The cloud has never seen a backend that took the name or the domain of a returned one.
    names = set(map(key_of, returned.values()))
    kept = [obj for obj in state.backends if domain_of(obj) not in returned and key_of(obj) not in names]

    backends = [_restored(obj, undone) for obj in (*kept, *returned.values())]
    return state.model_copy(update={"backends": backends, "projects": restored_projects(state.projects, undone)})


def _restored(backend: JsonObject, undone: Sequence[Past]) -> JsonObject:
    groups = [item for past in undone for item in past.groups.get(_uid(backend), ())]
    providers = [item for past in undone for item in past.providers.get(_uid(backend), ())]

    status: JsonObject = {}
    if groups or providers:
        status["applied"] = {
            "groups": _applied(backend, "groups") + groups,
            "identityProviders": _applied(backend, "identityProviders") + _providers_beside(providers, backend),
        }
    if text_at(backend, "status", "domainConfig", "revision"):
        status["domainConfig"] = {"revision": "restored"}  # Keystone hides the password, which may be an old one

    return dict(merge_patch(backend, {"status": status}))


def _removed_roles(backend: JsonObject, successor: JsonObject) -> Iterator[JsonObject]:
    """Yield the recorded groups with only those assignments that the successor lacks."""
    remaining = {group.get("id"): group for group in reversed(_applied(successor, "groups"))}  # the first is the latest

    for group in _applied(backend, "groups"):
        kept = remaining.get(group.get("id"), {})
        for kind in ("grants", "preexisting", "extraGrants", "extraPreexisting"):
            removed = [item for item in group.get(kind, ()) if item not in kept.get(kind, ())]
            if removed and group.get("id"):
                yield {"name": group["name"], "id": group["id"], kind: removed}


def _providers_beside(providers: Sequence[JsonObject], backend: JsonObject) -> list[JsonObject]:
    """Return, once each, the providers that the backend does not record."""
    recorded = {item["name"] for item in _applied(backend, "identityProviders")}
    return list({item["name"]: item for item in providers if item["name"] not in recorded}.values())


def _applied(backend: JsonObject, name: str) -> list[JsonObject]:
    applied = backend.get("status", {}).get("applied") or {}
    return list(applied.get(name, ()))


def _uid(backend: JsonObject) -> str:
    return text_at(backend, "metadata", "uid")
