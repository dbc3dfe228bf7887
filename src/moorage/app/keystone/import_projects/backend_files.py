"""Delete the roles that projects' files declare from the files of the backends."""

import os
import stat
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from moorage.app.review.declared import DeclaredRole
from moorage.core.errors import InputError
from moorage.core.yamltext import Unreadable
from moorage.keystone.roles.assignments import assignments_with_paths
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.process.files import LARGE_FILE, read_limited, write_atomic
from moorage.runtime.manifests.definitions import Manifest
from moorage.runtime.manifests.gitops import KUSTOMIZATIONS
from moorage.runtime.manifests.item_removal import EditableText, Item

type Place = tuple[str, Item]


class Edit(NamedTuple):
    """The new text of a file, which lacks this many `roles`."""

    file: str
    text: str
    roles: int


def place_of(role: DeclaredRole) -> Place:
    return role.manifest.file, Item(role.manifest.document, role.path)


def why_apart(backend_file: str, project_file: str, given: Sequence[str], out: Path) -> str:
    """Explain why an apply of the backend's file may leave out the project's, which would revoke a moved role."""
    if not os.path.isfile(backend_file):
        return "the backend was not read from a file"

    files = [Path(backend_file).resolve(), Path(project_file).resolve()]
    named = [path if path.is_dir() else path.parent for path in (Path(name).resolve() for name in given)]
    roots = [root for root in named if root in files[0].parents] or [out.resolve()]

    root = next((root for root in roots if all(_is_read_from(root, file) for file in files)), None)
    if root is None:
        return "the project's file is outside the backend's folder"

    folders = {folder for file in files for folder in file.parents if folder.is_relative_to(root)}
    if any((folder / name).exists() for folder in folders for name in KUSTOMIZATIONS):
        return "a kustomization may leave out the project's file"
    return ""


def _is_read_from(root: Path, file: Path) -> bool:
    return root in file.parents and not any(part.startswith(".") for part in file.relative_to(root).parts)


def prepare_edits(roles: Sequence[DeclaredRole], manifests: Sequence[Manifest]) -> tuple[list[Edit], dict[Place, str]]:
    """Return the edits that delete these entries, and the reason for each entry that has to stay."""
    by_file: dict[str, dict[Place, DeclaredRole]] = defaultdict(dict)
    for role in roles:
        by_file[role.manifest.file][place_of(role)] = role

    edits = []
    staying: dict[Place, str] = {}
    for file, entries in by_file.items():
        editable = _open(file)
        if editable is None:
            staying |= dict.fromkeys(entries, "the import cannot write the backend's file")
            continue

        for place, role in entries.items():
            if _has_copies(role.manifest, manifests):
                staying[place] = "several files define the backend"
            elif editable.has_comment(place[1]):
                staying[place] = "its entry has a comment"

        leaving = {place: role for place, role in entries.items() if place not in staying}
        text = editable.without([*_items(list(leaving.values()), editable)])
        if text is None:
            staying |= dict.fromkeys(leaving, "the import cannot edit the backend's file without changing more")
        elif leaving:
            edits.append(Edit(file, text, len(leaving)))

    return edits, staying


def _open(file: str) -> EditableText | None:
    path = Path(file).resolve()
    with suppress(OSError, UnicodeDecodeError, Unreadable):
        if os.access(path, os.W_OK) and os.access(path.parent, os.W_OK):
            return EditableText(read_limited(path, LARGE_FILE).decode())
    return None


def _has_copies(backend: Manifest, manifests: Sequence[Manifest]) -> bool:
    copies = (item for item in manifests if item.kind == backend.kind and item.key == backend.key)
    return len({(os.path.realpath(item.file), item.document) for item in copies}) > 1


def _items(roles: Sequence[DeclaredRole], editable: EditableText) -> Iterator[Item]:
    """Yield the entries of the roles, or their whole group if it has no other use.

    A federated backend creates its groups, so it keeps them.
    """
    by_document = defaultdict(list)
    for role in roles:
        by_document[role.manifest.document].append(role)

    for document, leaving in by_document.items():
        spec = BACKEND.parse(leaving[0].manifest.object).spec
        paths = {role.path for role in leaving}
        in_use = {_group_of(path) for _, path in assignments_with_paths(spec) if path not in paths}

        for path in paths:
            group = Item(document, _group_of(path))
            is_unused = spec.ldap is not None and group.path not in in_use and not editable.has_comment(group)
            yield group if is_unused else Item(document, path)


def _group_of(path: str) -> str:
    return path.rpartition(".")[0]


def write_edit(edit: Edit) -> None:
    """Replace the file, or the target of its link, and keep its permissions."""
    path = Path(edit.file).resolve()
    try:
        before = path.stat()
        write_atomic(path, edit.text.encode(), stat.S_IMODE(before.st_mode))
        with suppress(PermissionError):
            os.chown(path, before.st_uid, before.st_gid)
    except OSError as error:
        raise InputError(edit.file, f"cannot be written: {error.strerror}", "Run the import again") from error
