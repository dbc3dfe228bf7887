"""Keep Argo CD from deleting children that have no owner reference.

With label tracking, an Application claims every ownerless object whose instance label is the Application's name, and
prunes it because it is not in Git. That fits retained data, and every child on a target cluster.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from moorage.core.meta import (
    JsonObject,
    Key,
    ResourceType,
    annotations_of,
    controlled_by,
    is_terminating,
    key_of,
    owners_of,
)

from .clusters.owners import IDENTITY
from .spec import Caches, Index, Watch

if TYPE_CHECKING:
    from .context import ReconcileContext

INSTANCE: Final = "app.kubernetes.io/instance"
SYNC_OPTIONS: Final = "argocd.argoproj.io/sync-options"
NO_PRUNING: Final = {SYNC_OPTIONS: "Prune=false,Delete=false", "argocd.argoproj.io/compare-options": "IgnoreExtraneous"}


def no_pruning(*objects: JsonObject) -> dict[str, str]:
    """Return the annotations that stop pruning. Each is a list, which keeps the other options that `objects` have."""
    merged = {}
    for name, ours in NO_PRUNING.items():
        listed = ",".join([*(annotations_of(obj).get(name, "") for obj in objects), ours])
        options = {option.strip().partition("=")[0]: option.strip() for option in listed.split(",")}
        merged[name] = ",".join(filter(None, options.values()))
    return merged


def guarded(manifest: JsonObject, live: JsonObject | None = None, *, on_target: bool) -> JsonObject:
    """Add the annotations to the manifest of a child that an Application could claim."""
    metadata = manifest["metadata"]
    if INSTANCE not in (metadata.get("labels") or {}) or (owners_of(manifest) and not on_target):
        return manifest
    annotations = {**annotations_of(manifest), **no_pruning(live or manifest, manifest)}
    return {**manifest, "metadata": {**metadata, "annotations": annotations}}


@dataclass(frozen=True, slots=True)
class PruningGuard:
    """Annotates the children that exist already, including those of a resource that was deleted.

    A controller registers `watches` and `indices`, and calls `annotate` in its `protect` phase.

    Args:
        labels: those that the children of every resource of the kind have.
        kinds: those that hold data. Other children get the annotations when they are next applied.
    """

    labels: Mapping[str, str]
    kinds: Sequence[ResourceType]

    @property
    def watches(self) -> tuple[Watch, ...]:
        return tuple(Watch(kind, self._unguarded) for kind in self.kinds)

    @property
    def indices(self) -> tuple[Index, ...]:
        return tuple(Index(kind, self._index, self._index_values) for kind in self.kinds)

    async def annotate(self, ctx: ReconcileContext, key: Key, owner: JsonObject | None) -> None:
        for kind in self.kinds:
            for child in ctx.cache.list(kind, index=self._index, value=str(key)):
                is_ours = not owners_of(child) or (owner is not None and controlled_by(child, owner["metadata"]["uid"]))
                desired = no_pruning(child)
                if is_ours and not is_terminating(child) and not desired.items() <= annotations_of(child).items():
                    metadata = {"resourceVersion": child["metadata"]["resourceVersion"], "annotations": desired}
                    await ctx.patch(kind, key_of(child), {"metadata": metadata})

    @property
    def _index(self) -> str:
        return "/".join(("ownerless", *self.labels.values()))

    def _parents(self, child: JsonObject) -> Iterator[Key]:
        labels = child["metadata"].get("labels") or {}
        is_ownerless = not owners_of(child) or IDENTITY in annotations_of(child)
        if is_ownerless and INSTANCE in labels and self.labels.items() <= labels.items():
            yield Key(key_of(child).namespace, labels[INSTANCE])

    def _index_values(self, child: JsonObject) -> Iterator[str]:
        return map(str, self._parents(child))

    def _unguarded(self, child: JsonObject, _caches: Caches) -> Iterator[Key]:
        if not NO_PRUNING.keys() <= annotations_of(child).keys():
            yield from self._parents(child)
