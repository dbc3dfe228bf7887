"""List the defaults of this release that change a Pocket-ID resource, for `moorage lint --upgrade`."""

from collections.abc import Iterator
from typing import NamedTuple

from moorage.core.meta import JsonObject

from .types.references import DELETE


class ChangedDefault(NamedTuple):
    """A field, the effect of its new default, and the line that keeps the previous behavior."""

    path: str
    effect: str
    line: str

    def __str__(self) -> str:
        return (
            f"{self.path}: only on an upgrade from 0.9 or earlier, {self.effect}."
            f" To keep the behavior of that release, write `{self.line}`"
        )


def of_resource(obj: JsonObject) -> Iterator[ChangedDefault]:
    """Yield the defaults that a manifest shows. The changelog also has those that need no line."""
    kind, spec = obj["kind"], obj.get("spec") or {}

    if kind == "PocketIDOIDCClient" and spec.get("allowedUserGroups") == [] and "allowAllUsers" not in spec:
        effect = "an empty list now admits nobody, except on a client that it has already opened. Remove the line"
        yield ChangedDefault("spec.allowedUserGroups", effect, "allowAllUsers: true")

    is_deleted = (obj["metadata"].get("annotations") or {}).get(DELETE) == "true"
    if kind in ("PocketIDUserGroup", "PocketIDAPI") and spec.get("deletionPolicy") != "Retain" and not is_deleted:
        effect = "deleting an existing resource keeps its object in Pocket-ID, which may have been adopted"
        yield ChangedDefault("metadata.annotations", effect, f'{DELETE}: "true"')
