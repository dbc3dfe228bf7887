"""Pure Deployment rollout decisions: RollingUpdate, Recreate and revision history."""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from moorage.core.jsoncopy import copied
from moorage.core.meta import JsonObject, is_terminating, owner_reference, ref_of
from moorage.node.controllers.templates import HASH_LABEL, is_active, template_hash

REVISION = "deployment.kubernetes.io/revision"
DESIRED = "deployment.kubernetes.io/desired-replicas"
MAXIMUM = "deployment.kubernetes.io/max-replicas"
_NOT_COPIED = (REVISION, DESIRED, MAXIMUM, "kubectl.kubernetes.io/last-applied-configuration")


@dataclass(frozen=True, slots=True)
class Sets:
    """A Deployment's ReplicaSets: the one for its current template, if any, and the rest, oldest first."""

    new: JsonObject | None
    old: tuple[JsonObject, ...]

    @property
    def all(self) -> tuple[JsonObject, ...]:
        return self.old if self.new is None else (*self.old, self.new)


def size(replica_set: JsonObject) -> int:
    return int(replica_set["spec"].get("replicas", 1))


def observed(replica_set: JsonObject, field: str) -> int:
    """Read a count from the status, defaulting to 0."""
    return int((replica_set.get("status") or {}).get(field, 0))


def desired(deployment: JsonObject) -> int:
    return int(deployment["spec"].get("replicas", 1))


def classify(deployment: JsonObject, replica_sets: Sequence[JsonObject]) -> Sets:
    """Split ReplicaSets into the new one and the old ones."""
    was_started = sorted(
        replica_sets, key=lambda item: (item["metadata"]["creationTimestamp"], item["metadata"]["name"])
    )
    desired = deployment["spec"]["template"]
    new = next((item for item in was_started if _plain(item["spec"]["template"]) == _plain(desired)), None)
    return Sets(new, tuple(item for item in was_started if item is not new))


def _plain(template: JsonObject) -> JsonObject:
    """A template without the hash label."""
    meta = dict(template.get("metadata") or {})
    meta["labels"] = {key: value for key, value in (meta.get("labels") or {}).items() if key != HASH_LABEL}
    meta = {key: value for key, value in meta.items() if value not in (None, {}, [])}
    return {**template, "metadata": meta}


def revision_of(obj: JsonObject) -> int:
    """The revision annotation; 0 when there is none."""
    text = (obj["metadata"].get("annotations") or {}).get(REVISION, "0")
    return int(text) if text.isdecimal() else 0


def next_revision(sets: Sets) -> int:
    """The revision that the new ReplicaSet must carry."""
    highest = max((revision_of(item) for item in sets.old), default=0)
    mine = revision_of(sets.new) if sets.new is not None else 0
    return mine if mine > highest else highest + 1


def recreates(deployment: JsonObject) -> bool:
    return (deployment["spec"].get("strategy") or {}).get("type") == "Recreate"


def bounds(deployment: JsonObject) -> tuple[int, int]:
    """(maxSurge, maxUnavailable) as numbers of pods; never both 0."""
    if recreates(deployment):
        return 0, desired(deployment)
    rolling = (deployment["spec"].get("strategy") or {}).get("rollingUpdate") or {}
    surge = share(rolling.get("maxSurge", "25%"), desired(deployment), math.ceil)
    unavailable = share(rolling.get("maxUnavailable", "25%"), desired(deployment), math.floor)
    return surge, (1 if surge == unavailable == 0 else min(unavailable, desired(deployment)))


def share(value: int | str, total: int, rounded: Callable[[float], int]) -> int:
    """Resolve a number of pods or a percentage."""
    return value if isinstance(value, int) else rounded(int(value.rstrip("%")) * total / 100)


def new_replica_set(deployment: JsonObject, sets: Sets) -> JsonObject:
    template = copied(deployment["spec"]["template"])
    mark = template_hash(template, int((deployment.get("status") or {}).get("collisionCount") or 0))
    labels = {**(template["metadata"].get("labels") or {}), HASH_LABEL: mark}
    template["metadata"]["labels"] = labels
    selector = copied(deployment["spec"]["selector"])
    selector["matchLabels"] = {**(selector.get("matchLabels") or {}), HASH_LABEL: mark}
    meta = deployment["metadata"]
    empty = {"metadata": {}, "spec": {"replicas": 0}}
    spec: JsonObject = {"replicas": 0, "selector": selector, "template": template}
    if "minReadySeconds" in deployment["spec"]:
        spec["minReadySeconds"] = deployment["spec"]["minReadySeconds"]
    created: JsonObject = {
        "apiVersion": "apps/v1",
        "kind": "ReplicaSet",
        "metadata": {
            "name": f"{meta['name'][:242]}-{mark}",
            "namespace": meta["namespace"],
            "labels": labels,
            "annotations": replica_set_annotations(deployment, next_revision(sets)),
            "ownerReferences": [owner_reference(ref_of(deployment))],
        },
        "spec": spec,
    }
    spec["replicas"] = new_size(deployment, Sets(empty, sets.old), ())
    return created


def replica_set_annotations(deployment: JsonObject, revision: int) -> dict[str, str]:
    own = deployment["metadata"].get("annotations") or {}
    kept = {key: value for key, value in own.items() if key not in _NOT_COPIED}
    return {**kept, **size_annotations(deployment), REVISION: str(revision)}


def size_annotations(deployment: JsonObject) -> dict[str, str]:
    """Build the annotations that record the Deployment's size when the ReplicaSet was scaled."""
    surge, _ = bounds(deployment)
    return {DESIRED: str(desired(deployment)), MAXIMUM: str(desired(deployment) + surge)}


def new_size(deployment: JsonObject, sets: Sets, old_pods: Sequence[JsonObject]) -> int:
    """Return the new ReplicaSet's next size. `old_pods` includes terminating pods."""
    assert sets.new is not None
    requested, have = desired(deployment), size(sets.new)
    if have >= requested:
        return requested
    if recreates(deployment):
        busy = any(size(item) for item in sets.old) or any(_occupies(pod) for pod in old_pods)
        return have if busy else requested
    surge, _ = bounds(deployment)
    total = sum(size(item) for item in sets.all)
    return have + max(min(requested - have, requested + surge - total), 0)


def _occupies(pod: JsonObject) -> bool:
    return is_active(pod) or is_terminating(pod)


def old_sizes(deployment: JsonObject, sets: Sets) -> list[tuple[JsonObject, int]]:
    """Return the old ReplicaSets to scale down, with their sizes.

    Unavailable pods are removed first, then the oldest.
    """
    sizes = {item["metadata"]["name"]: size(item) for item in sets.old}
    if not any(sizes.values()):
        return []
    if recreates(deployment):
        return [(item, 0) for item in sets.old if size(item)]
    if sets.new is None:
        return []
    _, unavailable = bounds(deployment)
    least = desired(deployment) - unavailable
    unborn = size(sets.new) - observed(sets.new, "availableReplicas")
    budget = sum(size(item) for item in sets.all) - least - unborn
    budget = _shrink_unavailable(sets.old, sizes, budget)
    spare = sum(observed(item, "availableReplicas") for item in sets.all) - least
    for item in sets.old:
        name = item["metadata"]["name"]
        less = max(min(sizes[name], spare, budget), 0)
        sizes[name], spare, budget = sizes[name] - less, spare - less, budget - less
    return [
        (item, sizes[item["metadata"]["name"]]) for item in sets.old if sizes[item["metadata"]["name"]] != size(item)
    ]


def _shrink_unavailable(old: Sequence[JsonObject], sizes: dict[str, int], budget: int) -> int:
    """Remove unavailable replicas from `sizes`, and return the remaining budget."""
    for item in old:
        name = item["metadata"]["name"]
        idle = sizes[name] - min(observed(item, "availableReplicas"), sizes[name])
        less = max(min(idle, budget), 0)
        sizes[name], budget = sizes[name] - less, budget - less
    return budget


def superfluous(deployment: JsonObject, sets: Sets) -> list[JsonObject]:
    """Old, empty ReplicaSets beyond revisionHistoryLimit, lowest revision first."""
    limit = int(deployment["spec"].get("revisionHistoryLimit", 10))
    empty = [
        item for item in sets.old if size(item) == 0 and observed(item, "replicas") == 0 and not is_terminating(item)
    ]
    surplus = len(sets.old) - limit
    return sorted(empty, key=revision_of)[: max(surplus, 0)]
