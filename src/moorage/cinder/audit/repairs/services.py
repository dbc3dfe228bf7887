"""Repair a service, or the volumes that name one which no longer exists."""

import shlex

from moorage.cinder.audit.facts import facts_of
from moorage.cinder.audit.findings import Action
from moorage.cinder.audit.snapshot import VOLUME_BINARY, Service, Snapshot
from moorage.openstack.audit.findings import Repair

from .commands import openstack


def enable_service(snapshot: Snapshot, service: Service) -> Repair:
    if service.is_frozen:
        thaw = openstack(snapshot.client, "volume", "host", "set", "--enable", service.host)
        return Repair("After its maintenance, thaw the service", Action.THAW_SERVICE, [thaw])

    enable = openstack(snapshot.client, "volume", "service", "set", "--enable", service.host, service.binary)
    return Repair("Unless it is being drained, enable the service", Action.ENABLE_SERVICE, [enable])


def start_or_remove(snapshot: Snapshot, service: Service) -> Repair:
    advice = "Start the service, and read its log"

    is_replaced = any(peer.is_up for peer in snapshot.services_of(service.backend))
    may_have_volumes = snapshot.usage is None or snapshot.usage_of(service.backend).volumes > 0
    if service.binary == VOLUME_BINARY and may_have_volumes and not is_replaced:
        return Repair(advice)

    advice += ". No volume needs it, so remove it if it is gone for good"
    words = ["service", "remove", service.binary, service.host]
    if not snapshot.is_run_by_moorage:
        return Repair(advice, Action.REMOVE_SERVICE, [shlex.join(["cinder-manage", *words])])

    return _moorage(snapshot, advice, Action.REMOVE_SERVICE, ["manage", "--", *words])


def reassign_volumes(snapshot: Snapshot, old: str) -> Repair:
    """Assign the volumes of the backend `old` to the one that has their images."""
    new = _backend_with_images(snapshot, old)
    if new:
        advice = f"{new} has an image of each. Unless that storage is an outdated copy, assign the volumes to it"
    else:
        advice = "Attach that backend again. If it was renamed, assign the volumes to the backend that has their images"
        advice += ", which --compare-storage looks for" if snapshot.storage is None else ", which is unknown"

    if snapshot.is_run_by_moorage:
        words = ["move-volumes", f"--from-host={old}", "--to-backend", new.partition("@")[2] or "NEW_BACKEND"]
        return _moorage(snapshot, advice, Action.MOVE_VOLUMES, words, () if new else ("NEW_BACKEND",))

    was_cluster = snapshot.usage_of(old).is_clustered
    if new and was_cluster != snapshot.is_cluster(new):
        return Repair(f"{new} has their images, but only one of the two names is a cluster's. Restore the old name")

    if was_cluster:
        placeholder = "NEW_CLUSTER@BACKEND"
        action = Action.RENAME_CLUSTER
        words = ["cluster", "rename", old, new or placeholder]
    else:
        placeholder = "NEW_HOST@BACKEND#POOL"
        action = Action.UPDATE_HOST
        words = ["volume", "update_host", f"--currenthost={old}", "--newhost", snapshot.pool_of(new) or placeholder]

    return Repair(advice, action, [shlex.join(["cinder-manage", *words])], () if new else (placeholder,))


def _moorage(
    snapshot: Snapshot, advice: str, action: Action, words: list[str], placeholders: tuple[str, ...] = ()
) -> Repair:
    """Build a repair that runs a `moorage cinder` command, with a placeholder if the namespace is unknown.

    Cinder's API does not show the namespace in which it runs.
    """
    namespace = snapshot.client.namespace
    command = shlex.join(["moorage", "cinder", words[0], "-n", namespace or "NAMESPACE", *words[1:]])
    return Repair(advice, action, [command], placeholders if namespace else ("NAMESPACE", *placeholders))


def _backend_with_images(snapshot: Snapshot, old: str) -> str:
    """Return the only backend that has an image of every volume of `old`, or ""."""
    storage = snapshot.storage
    if storage is None:
        return ""

    stranded = [volume for volume in storage.volumes.values() if volume.backend == old]
    candidates = [
        backend
        for backend in storage.stores
        if all(facts_of(snapshot, volume._replace(pool=backend)).image for volume in stranded)
    ]
    return candidates[0] if stranded and len(candidates) == 1 else ""
