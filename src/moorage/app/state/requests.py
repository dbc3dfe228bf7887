"""Set an annotation of a backend or project in a state file, for the next apply."""

from collections.abc import Callable, Mapping
from pathlib import Path

from moorage.app.connection.cluster import kind_named
from moorage.app.connection.selection import Selection
from moorage.app.plan.report import label
from moorage.app.plan.resources import MANAGED_KINDS
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, key_of
from moorage.keystone.types.backend import KIND

from .file import locked, read_state, write_state


def request_in_state(path: Path, selection: Selection, annotations: Callable[[JsonObject], Mapping[str, str]]) -> None:
    """Record annotations for one resource in a state file, for the next apply.

    `annotations` is called with the stored resource, and returns the annotations to set.
    """
    kind = "" if selection.manifests else kind_named(selection.kind).kind
    if kind not in MANAGED_KINDS:
        raise InputError("--state", "needs the name of one backend or project", f"Write {KIND.kind}/NAME")

    with locked(path):
        state = read_state(path)
        stored = {key_of(obj).name: obj for obj in state.resources if obj["kind"] == kind} if state else {}
        if state is None or selection.name not in stored:
            noun = "backend" if kind == KIND.kind else "project"
            raise InputError(str(path), f"has no {noun} {selection.name}", "Name the file that `moorage apply` wrote")

        key = label(kind, key_of(stored[selection.name]))
        if added := annotations(stored[selection.name]):
            requests = state.requests | {key: {**state.requests.get(key, {}), **added}}
            write_state(path, state.model_copy(update={"requests": requests}))
