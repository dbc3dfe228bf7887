"""Save a run's progress in an order that lets the next run continue after a crash.

The controllers record an intent in the status before they act on it, so the state is saved before each write to the
cloud. A new revision goes into the file before the record, and the file names both until the record has it.
After that, a save appends only the resources that changed, so its cost does not depend on the others.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from moorage.apiserver.patch import merge_patch
from moorage.app.plan.report import label
from moorage.app.plan.store import Store
from moorage.core.errors import ExternalError
from moorage.core.meta import JsonObject, Key, ResourceType, key_of
from moorage.keystone.access.api import Api
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.project import KIND as PROJECT
from moorage.openstack.identity.errors import IdentityError

from .declare import Declaration
from .file import State, Step, append_step, write_state
from .history import history_after, removals
from .project_history import project_removals
from .published import published_in, released_in, save_published
from .record import Record, check_unchanged, domains_of, new_revision, read_records, reclaimed_records, store_record


@dataclass
class Journal:
    """`state` is the content of the file. `out` is None while the published Secrets must not be saved."""

    path: Path
    out: Path | None
    api: Api
    state: State
    record: Record
    declaration: Declaration
    store: Store
    _has_revision: bool = False
    _saved_version: int | None = None
    _checksum: str = ""
    _has_steps: bool = False

    def before_write(self) -> None:
        if self._saved_version == self.store.version:
            return

        try:
            if not self._append_step():
                self._save(changes_cloud=True)
        except IdentityError as error:  # a controller would take this for the result of its own request
            raise ExternalError("the state's record in Keystone", str(error), "Run the command again") from None
        self._saved_version = self.store.version

    def finish(self) -> None:
        self._save(changes_cloud=False)

    def _append_step(self) -> bool:
        """Save the changed backends and projects alone. Return False if the whole state must be saved instead."""
        if self._saved_version is None or not self._checksum:
            return False
        keys = self.store.updated_since(self._saved_version, BACKEND.resource, PROJECT.resource)
        if keys is None:
            return False

        backends = self._lasting(BACKEND.resource, keys[BACKEND.resource])
        records = read_records(self.api)
        check_unchanged(self.path, self.record, records)
        if reclaimed_records(self.path, self.state, backends, records):
            return False

        projects = self._lasting(PROJECT.resource, keys[PROJECT.resource])
        removed = removals(_earlier(self.state.backends, backends), backends)
        removed = removed.joined(project_removals(_earlier(self.state.projects, projects), projects))
        step = Step(backends=backends, projects=projects, removed=removed)

        # A failed append may leave half a line, after which only a whole save is safe.
        checksum, self._checksum, self._has_steps = self._checksum, "", True
        self._checksum = append_step(self.path, step, checksum)
        self.state = self.state.after(step)
        return True

    def _lasting(self, resource: ResourceType, keys: Iterable[Key]) -> list[JsonObject]:
        found = (self.store.cache.get(resource, key) for key in sorted(keys))
        return [_lasting_part(obj) for obj in found if obj]

    def _save(self, *, changes_cloud: bool) -> None:
        current = self._current()
        if not current.resources and not self.state.resources and not self.record.service:
            return

        is_recorded = self.state.revision == self.state.recorded == self.record.revision
        contents = {"domains": domains_of(current.backends), "has_projects": bool(current.projects)}
        is_unfinished = not is_recorded or self.record != self.record.model_copy(update=contents)
        if not (changes_cloud or is_unfinished or _settings(current) != _settings(self.state)):
            self._write(current)  # at most a probe's result or a backoff has changed
            return

        records = read_records(self.api)
        check_unchanged(self.path, self.record, records)
        reclaimed = reclaimed_records(self.path, self.state, current.backends, records)

        revision = self.state.revision if self._has_revision else new_revision()
        self._write(current.model_copy(update={"revision": revision, "recorded": self.record.revision}))
        self._has_revision = True

        for other in reclaimed:
            store_record(self.api, other)
        record = self.record.model_copy(update={"revision": revision, **contents})
        if record != self.record:
            self.record = store_record(self.api, record)
        self._write(self.state.model_copy(update={"recorded": revision}))

    def _current(self) -> State:
        keystone = self.declaration.resources.keystone
        backends = sorted(map(_lasting_part, self.store.cache.list(BACKEND.resource)), key=key_of)
        projects = sorted(map(_lasting_part, self.store.cache.list(PROJECT.resource)), key=key_of)
        names = {label(obj["kind"], key_of(obj)) for obj in (*backends, *projects)}
        requests = {name: found for name, found in self.declaration.requests.items() if found and name in names}

        files = self.declaration.teams.files
        released = released_in(self.published()).union(self.state.released)
        released -= {obj["spec"]["domain"]["name"] for obj in backends}
        return self.state.model_copy(
            update={
                "keystone": keystone,
                "backends": backends,
                "projects": projects,
                "requests": requests,
                "released": sorted(released),
                "team_files": {key: files[key] for obj in projects if (key := str(key_of(obj))) in files},
            }
        )

    def published(self) -> list[JsonObject]:
        return published_in(self.store, key_of(self.declaration.resources.keystone))

    def _write(self, state: State) -> None:
        """Write the published Secrets and the state file.

        The Secrets come first, because the state may stop listing a backend whose released files they keep.
        """
        state = state.model_copy(update={"history": history_after(self.state, state)})

        if not self.state.revision:  # but they name their state, which must therefore exist
            self._replace(state)

        if self.out is not None:
            save_published(self.out, state, self.published(), (self.state.revision, state.revision))
        if state != self.state or self._has_steps:
            self._replace(state)

    def _replace(self, state: State) -> None:
        self._checksum = write_state(self.path, state)
        self._has_steps = False
        self.state = state


def _earlier(stored: Iterable[JsonObject], changed: Iterable[JsonObject]) -> list[JsonObject]:
    """Return the stored versions of the changed resources."""
    uids = {obj["metadata"]["uid"] for obj in changed}
    return [obj for obj in stored if obj["metadata"]["uid"] in uids]


def _lasting_part(obj: JsonObject) -> JsonObject:
    """Drop the fields that differ in each run."""
    status: JsonObject = {"metadata": None}
    if "health" in obj["status"]:
        status["health"] = {"refusals": None}  # running the command again is a request to try again

    return dict(merge_patch(obj, {"metadata": {"resourceVersion": "1"}, "status": status}))


def _settings(state: State) -> list[object]:
    """Return the parts that a copy of the state must have, to revoke roles and hold changes back correctly."""
    recorded = ("accepted", "applied", "adoption", "expiries", "projectID")
    return [state.keystone, *((key_of(obj), obj["spec"], *map(obj["status"].get, recorded)) for obj in state.resources)]
