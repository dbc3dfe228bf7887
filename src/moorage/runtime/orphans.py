"""Adopt the children that have lost their owner reference.

Velero restores every object without one, and a deletion with `--cascade=orphan` removes it. The children record what
is in effect, so a resource that ignored them would take itself for a first installation.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass

from moorage.core.meta import (
    JsonObject,
    Key,
    ResourceType,
    annotations_of,
    is_terminating,
    key_of,
    owner_reference,
    owners_of,
    ref_of,
)
from moorage.kube.errors import Forbidden
from moorage.render.bundle import BASE_LABEL

from .context import ReconcileContext
from .drift import APPLIED
from .pruning import INSTANCE
from .spec import Index, Watch


@dataclass(frozen=True, slots=True)
class Orphans:
    """A controller registers `watches` and `indices`, and calls `adopt` in its `protect` phase.

    Args:
        labels: those that the children of every resource of the kind have.
        retained: the name suffixes of the children that have no owner on purpose.
    """

    labels: Mapping[str, str]
    kinds: Sequence[ResourceType]
    retained: tuple[str, ...] = ()

    @property
    def watches(self) -> tuple[Watch, ...]:
        return tuple(Watch(kind, lambda child, _caches: self._parents(child)) for kind in self.kinds)

    @property
    def indices(self) -> tuple[Index, ...]:
        return tuple(Index(kind, self._index, lambda child: map(str, self._parents(child))) for kind in self.kinds)

    async def adopt(self, ctx: ReconcileContext, owner: JsonObject | None) -> None:
        if owner is None or is_terminating(owner) or ctx.cluster:  # on a target cluster, no child has a reference
            return

        for kind in self.kinds:
            for child in ctx.cache.list(kind, index=self._index, value=str(key_of(owner))):
                version = child["metadata"]["resourceVersion"]
                metadata = {"resourceVersion": version, "ownerReferences": [owner_reference(ref_of(owner))]}

                # Some clusters also require the right to delete the child. It is then reported as foreign.
                with suppress(Forbidden):
                    await ctx.patch(kind, key_of(child), {"metadata": metadata})

    @property
    def _index(self) -> str:
        return "/".join(("orphans", *self.labels.values()))

    def _parents(self, child: JsonObject) -> Iterator[Key]:
        """Other tools use the same labels, so the child must also have a mark that only Moorage sets."""
        labels = child["metadata"].get("labels") or {}
        if owners_of(child) or INSTANCE not in labels or not self.labels.items() <= labels.items():
            return

        key = key_of(child)
        is_ours = APPLIED in annotations_of(child) or BASE_LABEL in labels
        if is_ours and not key.name.endswith(self.retained) and not is_terminating(child):
            yield Key(key.namespace, labels[INSTANCE])
