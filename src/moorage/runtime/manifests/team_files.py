"""Keep a team's file to its own KeystoneProject.

A git host lets a team edit one path. Admission limits what that resource can do, and this rule limits what else the
file can hold.
"""

import os
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.holds import has_force
from moorage.core.meta import JsonObject, Key, text_at, value_at
from moorage.core.pause import PAUSE, RESTORED, is_paused
from moorage.core.reclaim import RECLAIM

from .definitions import Manifest
from .gitops import is_encrypted
from .notes import Blocked

FOLDER: Final = "teams"
KIND: Final = "KeystoneProject"
_GROUP: Final = "keystone.openstack.c5c3.io/"
_OF_OWNER: Final = "only the cloud's owner can pause, force or reclaim; remove it"


def team_path(file: str, roots: Iterable[str]) -> str:
    """Return a team's file from the folder `teams` on, which is the same in every checkout, or "" for another file."""
    path = Path(os.path.abspath(file))
    for root in map(Path, map(os.path.abspath, roots)):
        top = path.parent if root == path else root
        parts = path.relative_to(top.parent).parts if top in path.parents and file != "-" else ()
        if FOLDER in parts[:-1]:
            return "/".join(parts[parts.index(FOLDER) :])
    return ""


def violation(documents: Sequence[object]) -> str:
    """Explain why these documents cannot be a team's file, or return ""."""
    if not documents:
        return f"a team's file must hold its {KIND}; restore it, or delete the file to remove the team"

    first = documents[0]
    if len(documents) > 1 or not (isinstance(first, dict) and _is_project(first)):
        return f"a team's file holds exactly one {KIND}, with its apiVersion and name; move all else out of {FOLDER}"
    if is_encrypted(first):
        return "a team's file cannot be encrypted, because nobody could review it"
    return next(owners_annotations(first), "")


def _is_project(obj: JsonObject) -> bool:
    has_type = obj.get("kind") == KIND and text_at(obj, "apiVersion").startswith(_GROUP)
    return has_type and bool(text_at(obj, "metadata", "name"))


def owners_annotations(obj: JsonObject) -> Iterator[str]:
    annotations = value_at(obj, "metadata", "annotations")
    if not isinstance(annotations, dict):
        return

    for name in (PAUSE, RESTORED, RECLAIM):
        if name in annotations and (name != PAUSE or is_paused(obj)):
            yield f"metadata.annotations[{name}]: {_OF_OWNER}"
    if has_force(annotations):
        yield f"metadata.annotations[{FORCE_ROLLOUT}]: {_OF_OWNER}"


def copies(teams: Sequence[Manifest], others: Sequence[Manifest]) -> Iterator[Blocked]:
    """Block the teams' files that repeat a resource, except the one that is named after it."""
    files = defaultdict(list)
    for item in teams:
        files[item.key].append(item.file)
    of_owner = {item.key for item in others if item.kind == KIND}

    for key, names in files.items():
        named_after = [name for name in names if Path(name).stem in (key.name, f"project-{key.name}")]
        original = names if len(names) == 1 else named_after if len(named_after) == 1 else ()
        for name in names:
            if key in of_owner or name not in original:
                yield Blocked(name, f"metadata.name: another file declares {KIND} {key}; choose another name")


def redirection(key: Key, path: str, earlier: Mapping[Key, str]) -> str:
    """Explain that a file now holds another resource than before, or return "". `earlier` has each resource's file."""
    former = [other for other, file in earlier.items() if file == path]
    if not former or key in former:
        return ""

    fix = "To rename its project, keep metadata.name and set spec.name. For another team, add another file"
    return f"metadata.name: this is the file of {KIND} {former[0]}, and cannot hold {key}. {fix}"
