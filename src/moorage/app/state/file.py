"""The state file: an ExternalKeystone, its backends and its projects with their status, and no Secret.

It is one JSON document. A run appends its steps as further lines, and merges them into the document when it ends.
"""

import fcntl
import json
import os
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import reduce
from pathlib import Path
from typing import Any, Final

from pydantic import BaseModel, ConfigDict, Field

from moorage.core.digest import json_digest
from moorage.core.errors import ExternalError, InputError, StorageError
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.external import KIND as EXTERNAL
from moorage.keystone.types.project import KIND as PROJECT
from moorage.process.files import LARGE_FILE, append_durably, read_limited, write_atomic

FORMAT: Final = 1
_RESTORE: Final = "It was left as it is. Restore the latest copy, or move it away to start a new state"


class Past(BaseModel):
    """An earlier revision, and what the next run removed: whole resources, and parts of their `status.applied`.

    The parts of a backend are listed by its UID, and those of a project by its ID in Keystone.
    """

    revision: str
    backends: list[dict[str, Any]] = []
    groups: dict[str, list[dict[str, Any]]] = {}
    providers: dict[str, list[dict[str, Any]]] = {}
    projects: list[dict[str, Any]] = []
    members: dict[str, list[dict[str, Any]]] = {}
    direct_roles: dict[str, list[dict[str, Any]]] = {}
    volume_types: dict[str, list[str]] = {}

    def joined(self, other: Past) -> Past:
        def lists(own: dict[str, list[Any]], more: dict[str, list[Any]]) -> dict[str, list[Any]]:
            return own | {uid: [*own.get(uid, ()), *items] for uid, items in more.items()}

        return self.model_copy(
            update={
                "backends": [*self.backends, *other.backends],
                "groups": lists(self.groups, other.groups),
                "providers": lists(self.providers, other.providers),
                "projects": [*self.projects, *other.projects],
                "members": lists(self.members, other.members),
                "direct_roles": lists(self.direct_roles, other.direct_roles),
                "volume_types": lists(self.volume_types, other.volume_types),
            }
        )


class Step(BaseModel):
    """New versions of some backends and projects, and what those no longer record."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    backends: list[dict[str, Any]]
    removed: Past
    projects: list[dict[str, Any]] = []


class State(BaseModel):
    """The content of a state file.

    Attributes:
        revision: is new for each run that changes something. The cloud's record has it too.
        recorded: the revision that the record had when this was saved, or "" if there was no record.
        requests: annotations that commands have set, by the `label` of a backend or project.
        released: the backends whose files have outlived them.
        history: oldest first. The file has it inside `keystone`.
        projects: is left out of the file while it is empty, and so is `team_files`.
        team_files: the file in the folder `teams` that holds each project, by its key.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    id: str = Field(default_factory=lambda: str(uuid.uuid4()))
    revision: str = ""
    recorded: str = ""
    keystone: dict[str, Any] | None = None
    backends: list[dict[str, Any]] = []
    requests: dict[str, dict[str, str]] = {}
    released: list[str] = []
    history: list[Past] = []
    projects: list[dict[str, Any]] = []
    team_files: dict[str, str] = {}

    @property
    def resources(self) -> list[dict[str, Any]]:
        return [*self.backends, *self.projects]

    def after(self, step: Step) -> State:
        changed = {obj["metadata"]["uid"]: obj for obj in (*step.backends, *step.projects)}
        projects = [changed.get(obj["metadata"]["uid"], obj) for obj in self.projects]
        backends = [changed.get(obj["metadata"]["uid"], obj) for obj in self.backends]
        history = [*self.history[:-1], *(past.joined(step.removed) for past in self.history[-1:])]
        return self.model_copy(update={"backends": backends, "projects": projects, "history": history})


def read_state(path: Path) -> State | None:
    """Return None if the file does not exist. Raises InputError if it is not an intact state."""
    try:
        content = read_limited(path, LARGE_FILE)
    except FileNotFoundError:
        return None
    except OSError as error:
        raise InputError(str(path), f"cannot be read: {error.strerror}", "Name a file with --state") from None

    try:
        text = content.decode(json.detect_encoding(content)).lstrip()
        document, end = json.JSONDecoder().raw_decode(text)
        return _parse(path, document, _appended(text[end:]))
    except ValueError, RecursionError:
        raise InputError(str(path), "is damaged, or is not a state file", _RESTORE) from None


def _appended(text: str) -> list[Any]:
    """Parse the lines after the document. A last line that a crash has cut short was never acted on."""
    *lines, unterminated = text.split("\n")
    entries = [json.loads(line) for line in lines if line.strip()]
    with suppress(ValueError):
        entries.append(json.loads(unterminated))
    return entries


def _parse(path: Path, document: object, entries: list[Any]) -> State:
    if not isinstance(document, dict) or not isinstance(document.get("moorageState"), int):
        raise ValueError("no format")
    if document.pop("moorageState") != FORMAT:
        raise InputError(str(path), f"has another format than {FORMAT}", "Use the release of Moorage that wrote it")

    # An edit or a merge could drop a role from the record, and that role would then never be revoked.
    checksum = document.pop("checksum", None)
    _check(path, checksum, document)
    for entry in entries:
        if not isinstance(entry, dict):
            raise ValueError("no step")
        previous, checksum = checksum, entry.pop("checksum", None)
        _check(path, checksum, [previous, entry])

    if isinstance(document.get("keystone"), dict):
        document["history"] = document["keystone"].pop("history", [])

    state = reduce(State.after, map(Step.model_validate, entries), State.model_validate(document))
    for backend in state.backends:
        BACKEND.parse(backend)
    for project in state.projects:
        PROJECT.parse(project)
    if state.resources:
        EXTERNAL.parse(state.keystone or {})
    return state


def _check(path: Path, checksum: object, content: object) -> None:
    if checksum != json_digest(content):
        raise InputError(str(path), "was edited, merged or damaged: its checksum does not match", _RESTORE)


def write_state(path: Path, state: State) -> str:
    """Replace the file, and return its checksum."""
    content = state.model_dump(
        exclude={"history", *(name for name in ("projects", "team_files") if not getattr(state, name))}
    )
    if state.history:
        content["keystone"]["history"] = [past.model_dump(exclude_defaults=True) for past in state.history]

    checksum = json_digest(content)
    document = {"moorageState": FORMAT, "checksum": checksum, **content}

    try:
        write_atomic(path.resolve(), f"{json.dumps(document, indent=1)}\n".encode())
    except OSError as error:
        raise _unwritable(path, error) from None
    return checksum


def append_step(path: Path, step: Step, previous_checksum: str) -> str:
    """Add a step to the file, and return its checksum. That covers the previous one, so no line can go missing."""
    content = step.model_dump(exclude_defaults=True)
    checksum = json_digest([previous_checksum, content])

    try:
        append_durably(path.resolve(), f"{json.dumps({'checksum': checksum, **content})}\n".encode())
    except OSError as error:
        raise _unwritable(path, error) from None
    return checksum


@contextmanager
def locked(path: Path) -> Iterator[None]:
    """Lock a file beside the state, because each write replaces the state itself. The lock ends with the process."""
    try:
        handle = os.open(f"{path.resolve()}.lock", os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    except OSError as error:
        raise _unwritable(path, error) from None

    try:
        try:
            fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise ExternalError(str(path), "another moorage command is using it", "Wait for that to finish") from None
        yield
    finally:
        os.close(handle)


def _unwritable(path: Path, error: OSError) -> StorageError:
    return StorageError(str(path), f"cannot be written: {error.strerror}", "Fix that, and run the command again")
