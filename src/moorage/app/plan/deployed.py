"""Plan a commit for a Keystone that Moorage deploys, without its cluster.

The controllers first reconcile the old manifests, which rebuilds the status that the cluster has. They then reconcile
the new manifests from that status, and the plan shows the writes of this second run.
"""

import uuid
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from moorage.app.connection.cluster import desired_state
from moorage.app.resources.status import state_of
from moorage.core.addresses import Network
from moorage.core.errors import InputError
from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject, Key, ResourceType, key_of, text_at
from moorage.keystone.connection.reference import is_external, keystone_key
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.project import KIND as PROJECT
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.openstack.audit.findings import Gap
from moorage.openstack.identity.client import IdentityError
from moorage.runtime.manifests.files import Manifest

from .overlay import Overlay
from .pods import DeployedSimulation, MountedFiles, resources_of
from .report import PlanReport, label
from .resources import (
    MANAGED_KINDS,
    Objects,
    admit,
    created,
    ignored_manifests,
    project_edit_warnings,
    terminating,
    usable_manifests,
)
from .simulation import identity_of, take_uids_from_markers
from .transport import Reader

_NAMES_SHOWN: Final = 5
_REASONS: Final = {
    "pods": "its pods, their files and their network. The plan tests new settings only from this machine",
    "status": "the pauses, holds and forced rollouts in its cluster. The plan assumes that --old is in effect",
}


async def plan_commit(
    old: Sequence[Manifest], new: Sequence[Manifest], namespace: str, reader: Reader, allowed: tuple[Network, ...] = ()
) -> PlanReport:
    """Report what the new manifests change. A backend or project that only the old ones have is deleted."""
    before = _admitted(old, namespace, {})
    after = _admitted(new, namespace, before)
    keystone = _choose_keystone(after, reader.url)
    key = key_of(keystone)
    if (KEYSTONE.kind, key) not in before:
        raise InputError("--old", f"has no Keystone {key}", "Name all manifests of the commit that is in effect")

    cloud = Overlay(reader)
    files: MountedFiles = {}
    stored = {name: created(obj) for name, obj in _attached(before, key).items()}
    await _take_uids_from_cloud([obj for obj in stored.values() if obj["kind"] == BACKEND.kind], cloud)

    resources = resources_of(before[KEYSTONE.kind, key], stored, before, files, reader.url)
    async with DeployedSimulation(resources, cloud, files, allowed, is_edit=False) as baseline:
        await baseline.collect(held=False)
    stored = {(kind, key): await baseline.store.get(_type_of(kind), key) for kind, key in stored}

    planned = _applied(stored, _attached(after, key))
    resources = resources_of(keystone, planned, before | after, files, reader.url)
    resources.warnings += project_edit_warnings(stored.values(), resources)
    async with DeployedSimulation(resources, cloud, files, allowed, is_edit=True) as simulation:
        report = await simulation.report(reader.url)

    gaps = [gap for gap in report.gaps if gap.id != "files"]
    gaps += _baseline_gaps(baseline, stored)
    gaps += _uncompared(old, new, planned)
    gaps += [Gap(id, f"Keystone {key}", reason) for id, reason in _REASONS.items()]
    return replace(report, gaps=gaps)


def _admitted(manifests: Sequence[Manifest], namespace: str, previous: Objects) -> Objects:
    ignored_manifests(manifests)  # refuses a misspelt kind, which would otherwise look like a deletion
    keystones = [
        item._replace(object=desired_state(item.object, KEYSTONE.resource, namespace))
        for item in manifests
        if (item.kind, item.object.get("apiVersion")) == (KEYSTONE.kind, KEYSTONE.resource.api_version)
    ]
    usable = [*keystones, *usable_manifests(manifests, namespace)]

    objects = admit(usable, [*previous.values()])
    return {(item.kind, item.key): objects[item.kind, item.key] for item in usable}


def _choose_keystone(objects: Objects, url: str) -> JsonObject:
    keystones = [obj for obj in objects.values() if obj["kind"] == KEYSTONE.kind]
    if not keystones:
        fix = "Add its manifest. For an ExternalKeystone, use --state or --kubeconfig instead"
        raise InputError("--old", "needs a Keystone that Moorage deploys, and the new manifests have none", fix)

    matches = [obj for obj in keystones if f"{KEYSTONE.parse(obj).base_in_effect}/v3" == url] or keystones
    if len(matches) > 1:
        names = ", ".join(str(key_of(obj)) for obj in matches)
        raise InputError("manifests", f"{url} does not single out one of {names}", "Plan one Keystone at a time")
    return matches[0]


def _attached(objects: Objects, keystone: Key) -> Objects:
    managed = {name: obj for name, obj in objects.items() if name[0] in MANAGED_KINDS}
    return {name: obj for name, obj in managed.items() if not is_external(obj) and keystone_key(obj) == keystone}


def _type_of(kind: str) -> ResourceType:
    return BACKEND.resource if kind == BACKEND.kind else PROJECT.resource


async def _take_uids_from_cloud(backends: list[JsonObject], cloud: Overlay) -> None:
    """Give each backend the UID that proves its ownership. A created domain's ID is its backend's UID."""
    for obj in backends:
        with suppress(IdentityError, ValueError):  # the overlay reports a failed read, and an ID may be no UUID
            if domain := await identity_of(cloud).domain_named(text_at(obj, "spec", "domain", "name")):
                obj["metadata"]["uid"] = str(uuid.UUID(domain.id))

    await take_uids_from_markers(backends, cloud)


def _applied(stored: Objects, declared: Objects) -> Objects:
    """Return the objects as a sync with pruning would store them."""
    objects = {name: terminating(obj) for name, obj in stored.items() if name not in declared}

    for name, obj in declared.items():
        if (live := stored.get(name)) is None:
            objects[name] = created(obj)
            continue

        generation = live["metadata"]["generation"] + (obj["spec"] != live["spec"])
        edits = {"generation": generation, "annotations": obj["metadata"].get("annotations", {})}
        objects[name] = live | {"spec": obj["spec"], "metadata": live["metadata"] | edits}

    return objects


def _baseline_gaps(baseline: DeployedSimulation, stored: Objects) -> Iterator[Gap]:
    """Report where the old manifests do not describe the cloud, because the plan assumes that they do."""
    missing = [f"{change.action} {change.title}" for change in baseline.changes if change.request]
    if missing:
        listed = join_limited([*dict.fromkeys(missing)], _NAMES_SHOWN)
        yield Gap("old", "--old", f"why the cloud differs from it. The plan assumes that this happens first: {listed}")

    for (kind, key), obj in stored.items():
        if not (state := state_of(obj)).ready:
            why = f"all that it has granted, because it is not ready with --old: {state.reason}: {state.message}"
            yield Gap("old", label(kind, key), why)


def _uncompared(old: Sequence[Manifest], new: Sequence[Manifest], planned: Objects) -> Iterator[Gap]:
    """Name each changed manifest whose effect the plan cannot show, such as a Secret or the Keystone itself."""
    before, after = ({(item.kind, item.key): item.object for item in items} for items in (old, new))

    for kind, key in sorted(before | after):
        if (kind, key) not in planned and before.get((kind, key)) != after.get((kind, key)):
            why = "the effect of its change. The plan covers only this Keystone's backends and projects"
            yield Gap("uncompared", f"{kind} {key}", why)
