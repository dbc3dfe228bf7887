"""The Deployment controller. Its decisions are in `rollout.py`, `scaling.py` and `progress.py`."""

from moorage.core.meta import JsonObject, is_terminating
from moorage.core.timestamps import utc_now
from moorage.kube.errors import AlreadyExists
from moorage.kube.resources import DEPLOYMENTS, PODS, REPLICA_SETS
from moorage.node.api import Api
from moorage.node.controllers import progress, rollout, scaling
from moorage.node.controllers.loop import Controller
from moorage.runtime.spec import Event


def controller() -> Controller:
    return Controller(DEPLOYMENTS, _reconcile, (REPLICA_SETS,))


async def _reconcile(api: Api, deployment: JsonObject) -> float | None:
    if is_terminating(deployment):
        return None
    sets = rollout.classify(deployment, api.owned(REPLICA_SETS, deployment))
    if scaling.was_scaled(deployment, sets):
        for replica_set, desired in scaling.sizes(deployment, sets):
            await _scale(api, deployment, replica_set, desired)
        sets = rollout.classify(deployment, api.owned(REPLICA_SETS, deployment))
    if sets.new is None and not deployment["spec"].get("paused"):
        await _create(api, deployment, sets)
        sets = rollout.classify(deployment, api.owned(REPLICA_SETS, deployment))
    if sets.new is not None:
        await _annotate(api, deployment, sets)
        if not deployment["spec"].get("paused"):
            await _resize(api, deployment, sets)
    sets = rollout.classify(deployment, api.owned(REPLICA_SETS, deployment))
    for surplus in rollout.superfluous(deployment, sets):
        await api.delete(REPLICA_SETS, surplus)
    await api.set_status(DEPLOYMENTS, deployment, progress.status_of(deployment, sets, utc_now()))
    delays = (progress.time_left(deployment, utc_now()), _poll(deployment, api, sets))
    return min((after for after in delays if after), default=None)


def _poll(deployment: JsonObject, api: Api, sets: rollout.Sets) -> float | None:
    """Poll during a Recreate rollout, because no ReplicaSet event reports that the old pods are gone."""
    waits = rollout.recreates(deployment) and _old_pods(api, sets)
    return 1.0 if waits else None


def _old_pods(api: Api, sets: rollout.Sets) -> list[JsonObject]:
    return [pod for item in sets.old for pod in api.owned(PODS, item)]


async def _create(api: Api, deployment: JsonObject, sets: rollout.Sets) -> None:
    desired = rollout.new_replica_set(deployment, sets)
    if rollout.recreates(deployment) and _old_pods(api, sets):
        desired["spec"]["replicas"] = 0
    try:
        created = await api.create(REPLICA_SETS, desired)
    except AlreadyExists:
        count = int((deployment.get("status") or {}).get("collisionCount") or 0) + 1
        await api.patch(DEPLOYMENTS, deployment, {"status": {"collisionCount": count}}, "status")
        raise
    _record_scaling(api, deployment, created, 0, rollout.size(created))


async def _annotate(api: Api, deployment: JsonObject, sets: rollout.Sets) -> None:
    """Set the revision annotation on the Deployment and its new ReplicaSet."""
    assert sets.new is not None
    revision = rollout.next_revision(sets)
    desired = rollout.replica_set_annotations(deployment, revision)
    have = sets.new["metadata"].get("annotations") or {}
    if not desired.items() <= have.items():
        await api.patch(REPLICA_SETS, sets.new, {"metadata": {"annotations": desired}})
    if rollout.revision_of(deployment) != revision:
        note = {rollout.REVISION: str(revision)}
        await api.patch(DEPLOYMENTS, deployment, {"metadata": {"annotations": note}})


async def _resize(api: Api, deployment: JsonObject, sets: rollout.Sets) -> None:
    """Scale the new ReplicaSet, then the old ones."""
    assert sets.new is not None
    desired = rollout.new_size(deployment, sets, _old_pods(api, sets))
    if desired != rollout.size(sets.new):
        await _scale(api, deployment, sets.new, desired)
        sets = rollout.classify(deployment, api.owned(REPLICA_SETS, deployment))
    for replica_set, smaller in rollout.old_sizes(deployment, sets):
        await _scale(api, deployment, replica_set, smaller)


async def _scale(api: Api, deployment: JsonObject, replica_set: JsonObject, desired: int) -> None:
    before = rollout.size(replica_set)
    notes = rollout.size_annotations(deployment)
    await api.patch(REPLICA_SETS, replica_set, {"spec": {"replicas": desired}, "metadata": {"annotations": notes}})
    _record_scaling(api, deployment, replica_set, before, desired)


def _record_scaling(api: Api, deployment: JsonObject, replica_set: JsonObject, before: int, after: int) -> None:
    if before == after:
        return
    way = "up" if after > before else "down"
    text = f"Scaled {way} replica set {replica_set['metadata']['name']} from {before} to {after}"
    api.record_event(deployment, Event("Normal", "ScalingReplicaSet", text))
