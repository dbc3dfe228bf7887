"""Leave out the teams' files that cannot be applied, so that each blocks only itself."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import NamedTuple

from moorage.app.offline.lint import lint_manifests
from moorage.app.plan.resources import Objects, admit
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, Key, key_of
from moorage.runtime.manifests.files import Manifest, Note, text_of
from moorage.runtime.manifests.notes import Blocked
from moorage.runtime.manifests.team_files import KIND, redirection, team_path

from .file import State


class Teams(NamedTuple):
    """The outcome for all teams' files. Each is named by its `team_path`.

    Args:
        admitted: all objects, also those of other files.
        blocked: why each of some files is left out.
        unchanged: the stored projects that such a file may stand for. They are reconciled as they were last applied.
        files: the file of each project, for the state.
    """

    admitted: Objects
    blocked: dict[str, str]
    unchanged: set[Key]
    files: dict[str, str]


def admit_with_teams(
    manifests: Sequence[Manifest],
    skipped: Sequence[Note],
    roots: Sequence[str],
    stored: Sequence[JsonObject],
    state: State,
) -> Teams:
    """Raises InputError if a file that is not a team's is invalid."""
    paths = {item.file: path for item in manifests if (path := team_path(item.file, roots))}
    earlier = {key_of(obj): known for obj in state.projects if (known := state.team_files.get(str(key_of(obj))))}

    blocked = [note for note in skipped if isinstance(note, Blocked)]
    for item in manifests:
        if item.file in paths and (why := redirection(item.key, paths[item.file], earlier)):
            blocked.append(Blocked(item.file, why))

    while True:
        files = {note.file for note in blocked}
        usable = [item for item in manifests if item.file not in files]
        try:
            admitted = admit(usable, stored)
            break
        except InputError:
            findings = lint_manifests(usable, stored).findings
            errors = [
                Blocked(item.file, item.message) for item in findings if item.severity == "error" and item.file in paths
            ]
            if not errors:
                raise
            blocked += errors

    declared = {item.key: paths.get(item.file) for item in usable if item.kind == KIND}
    unchanged = set(_of_blocked_files(blocked, roots, state, earlier)) - declared.keys()
    recorded = {str(key): file for key, file in (earlier | declared).items() if file}
    return Teams(
        admitted, {team_path(note.file, roots): note.message for note in reversed(blocked)}, unchanged, recorded
    )


def _of_blocked_files(
    blocked: Sequence[Note], roots: Sequence[str], state: State, earlier: dict[Key, str]
) -> Iterator[Key]:
    """A file that the state does not know yet may be a renamed one, or one from before the state recorded files."""
    for note in blocked:
        path = team_path(note.file, roots)
        if path in earlier.values():
            yield from (key for key, file in earlier.items() if file == path)
            continue

        text = ""
        with suppress(InputError):
            text = text_of(note.file)
        yield from (key for key in map(key_of, state.projects) if key not in earlier or key.name in text)
