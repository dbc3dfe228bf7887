"""Find the enabled projects that this installation created for a resource that no longer exists.

A restore of Keystone's database brings such a project back, with its roles. It is only reported, because the resource
may be missing by mistake, as while a cluster is being restored.
"""

from collections.abc import Iterable, Iterator, Sequence
from datetime import timedelta
from functools import partial
from typing import Final

from moorage.core.health import PROBE_AT, Check, Result
from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject, annotations_of, key_of, text_at
from moorage.keystone.connection.caches import shared_cache
from moorage.keystone.connection.reference import BY_KEYSTONE, external_id
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.external import KIND as EXTERNAL
from moorage.keystone.types.project import KIND
from moorage.openstack.identity.client import Identity, IdentityError
from moorage.openstack.identity.projects import Project
from moorage.runtime.context import ReconcileContext
from moorage.runtime.probes import Probe, Subject

from . import indices
from .cloud import AllReads
from .inventory import INVENTORY, Inventory, read_inventory
from .markers import UNKNOWN_INSTALLATION, marker_of, owner_name, owner_tag
from .ownership import DEPLOYED, reclaimed_ids

UNDECLARED_PROJECT: Final = "UndeclaredProject"
_NAME: Final = "Projects"
_MAX_AGE: Final = timedelta(hours=1)
"""Of the list of projects. It is far newer while a KeystoneProject exists, whose controller reads it anyway."""
_NOTHING_FOUND: Final = Check(_NAME, Result.PASSED, "")


def undeclared_projects(
    projects: Iterable[Project], keystone: JsonObject, backends: Sequence[JsonObject], resources: Sequence[JsonObject]
) -> Iterator[str]:
    """Describe each. `keystone` may be an ExternalKeystone, and `resources` are its KeystoneProjects."""
    own_ids = _installation_ids(keystone, backends)
    recorded = {owner_tag(key_of(obj)): text_at(obj, "status", "projectID") for obj in resources}

    for project in sorted(filter(_is_open, projects), key=lambda item: item.name):
        marker = marker_of(project)
        if marker is None or own_ids.isdisjoint((marker.installation, *marker.backends)):
            continue

        if recorded.get(marker.owner) not in ("", project.id):
            yield (
                f"project {project.name!r} was created for KeystoneProject {owner_name(marker.owner)}, which no longer"
                f" declares it, and is enabled. To end its access: openstack project set --disable {project.id}"
            )


def _is_open(project: Project) -> bool:
    marker = marker_of(project) if project.enabled else None
    return marker is not None and marker.retention is None


def _installation_ids(keystone: JsonObject, backends: Sequence[JsonObject]) -> set[str]:
    """Return the IDs by which a project's tags may name this installation, or one that it replaces."""
    ids = {obj["metadata"]["uid"].replace("-", "") for obj in (keystone, *backends)}
    if reclaimed := reclaimed_ids([keystone, *backends]):
        ids |= {UNKNOWN_INSTALLATION, *reclaimed}
    if keystone["kind"] != EXTERNAL.kind:
        ids |= {UNKNOWN_INSTALLATION, DEPLOYED}
    return ids


async def check_projects(ctx: ReconcileContext, subject: Subject, identity: Identity) -> tuple[Check, ...]:
    """Return a Keystone's health check if it has undeclared projects. The result fails no wait and no sync."""
    if ctx.is_command:
        return ()

    probe = Probe(_NAME, partial(_run, ctx, subject, identity), inputs=identity.url, timeout=None)
    check = await ctx.probes.check(ctx, subject, probe)
    return (check,) if check.reason == UNDECLARED_PROJECT else ()


async def _run(ctx: ReconcileContext, subject: Subject, identity: Identity) -> Check:
    """Skip the first run, so that a start of the operator sends no further request, unless a user has asked for it."""
    keystone = ctx.cache.get(*subject)
    previous = ctx.probes.latest(subject, _NAME)
    if keystone is None or (previous is None and PROBE_AT not in annotations_of(keystone)):
        return _NOTHING_FOUND

    try:
        found = await _find(ctx, keystone, identity, _MAX_AGE if previous else timedelta())
    except IdentityError:  # the check of the API reports that
        return previous or _NOTHING_FOUND

    if not found:
        return _NOTHING_FOUND
    return Check(_NAME, Result.UNTESTABLE, UNDECLARED_PROJECT, join_limited(found, 3, ". "))


async def _find(ctx: ReconcileContext, keystone: JsonObject, identity: Identity, max_age: timedelta) -> list[str]:
    id = external_id(keystone) if keystone["kind"] == EXTERNAL.kind else str(key_of(keystone))
    reads = shared_cache(ctx, AllReads)[id]
    inventory: Inventory = await reads.get(INVENTORY, ctx.now() - max_age, ctx.now(), lambda: read_inventory(identity))

    projects = list(filter(_is_open, inventory.projects))
    if not projects:
        return []

    backends = ctx.cache.list(BACKEND.resource, index=BY_KEYSTONE, value=id)
    resources = ctx.cache.list(KIND.resource, index=indices.BY_KEYSTONE, value=id)
    return list(undeclared_projects(projects, keystone, backends, resources))
