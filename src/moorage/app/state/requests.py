"""Set an annotation of a backend in a state file, for the next apply."""

from collections.abc import Callable, Mapping
from pathlib import Path

from moorage.app.connection.cluster import kind_named
from moorage.app.connection.selection import Selection
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, key_of
from moorage.keystone.types.backend import KIND

from .file import locked, read_state, write_state


def request_in_state(path: Path, selection: Selection, annotations: Callable[[JsonObject], Mapping[str, str]]) -> None:
    """Record annotations for one backend in a state file, for the next apply.

    `annotations` is called with the stored backend, and returns the annotations to set.
    """
    if selection.manifests or kind_named(selection.kind).kind != KIND.kind:
        raise InputError("--state", "needs the name of one backend", f"Write {KIND.kind}/NAME")

    with locked(path):
        state = read_state(path)
        backends = {key_of(obj).name: obj for obj in state.backends} if state else {}
        if state is None or selection.name not in backends:
            raise InputError(str(path), f"has no backend {selection.name}", "Name the file that `moorage apply` wrote")

        key = str(key_of(backends[selection.name]))
        if added := annotations(backends[selection.name]):
            requests = state.requests | {key: {**state.requests.get(key, {}), **added}}
            write_state(path, state.model_copy(update={"requests": requests}))
