"""Add the annotations that stop Argo CD's pruning to children that exist already."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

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
from .context import ReconcileContext
from .pruning import INSTANCE, NO_PRUNING, no_pruning
from .spec import Caches, Index, Watch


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
