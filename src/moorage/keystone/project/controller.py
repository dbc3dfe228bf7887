"""The KeystoneProject controller: its phases, watches and indices."""

from collections.abc import Iterable
from typing import Final

from moorage.core import conditions
from moorage.core.health import health_of
from moorage.core.meta import JsonObject, Key, annotations_of, is_terminating, key_of, status_of
from moorage.core.pause import is_paused
from moorage.keystone.connection.deployed import usability
from moorage.keystone.connection.reference import external_id, keystone_id, keystone_key, keystone_type
from moorage.keystone.roles.expiry import recorded_times
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.external import KIND as EXTERNAL
from moorage.keystone.types.project import FINALIZER, KIND, PROJECT_READY
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.kube.resources import SECRETS
from moorage.runtime.clusters.placement import Parent, Placement
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Caches, ControllerSpec, Watch, by_index, no_keys

from .apply import apply
from .cloud import reads_of
from .decide import decide
from .indices import BY_KEYSTONE, BY_NAME, BY_PARENT, INDICES, name_of, parent_of
from .inventory import INVENTORY
from .membership.observe import GRANTS
from .observe import observe
from .ownership import reclaimed_ids
from .report import report
from .state import Plan, ProjectState


def _keystone_changed(old: JsonObject | None, new: JsonObject | None) -> bool:
    """Ignore the many changes of a rollout, each of which would reconcile every project."""
    return old is None or new is None or _availability(old) != _availability(new)


def _availability(keystone: JsonObject) -> tuple[object, ...]:
    is_usable, _ = usability(keystone)
    return (
        is_usable,
        conditions.is_ready(keystone),
        is_terminating(keystone),
        is_paused(keystone),
        reclaimed_ids([keystone]),
        keystone["spec"].get("projects"),
        annotations_of(keystone),
    )


def _affected_by_backend(old: JsonObject | None, new: JsonObject | None, caches: Caches) -> Iterable[Key]:
    """Yield the projects whose report has changed, so that an edit of one project reconciles no other."""
    backend = new or old or {}
    before, after = (status_of(obj or {}).get("projects") or {} for obj in (old, new))
    is_leaving = new is not None and is_terminating(new)
    concerns_all = is_leaving or health_of(old or {}).is_failing != health_of(new or {}).is_failing
    names = {name for name in before | after if concerns_all or before.get(name) != after.get(name)}
    yield from (key_of(backend)._replace(name=name) for name in names)

    if old is None or new is None or _binding(old) != _binding(new):
        projects = caches.list(KIND.resource, index=BY_KEYSTONE, value=keystone_id(backend))
        yield from (key_of(project) for project in projects if not conditions.is_ready(project))


def _binding(backend: JsonObject) -> tuple[object, ...]:
    """What a project that is not Ready may wait for: the domain, or an edit of `spec.groups`."""
    status = status_of(backend)
    return status.get("domainID"), status.get("observedGeneration"), reclaimed_ids([backend])


def _relatives(old: JsonObject | None, new: JsonObject | None, caches: Caches) -> Iterable[Key]:
    """Yield the children that wait for a project to exist or be enabled, and the parent that waits for its removal."""
    project = new or old or {}
    if new is None:
        return [key_of(item) for item in caches.list(KIND.resource, index=BY_NAME, value=parent_of(project))]
    if old is not None and _project_state(old) != _project_state(new):
        return [key_of(item) for item in caches.list(KIND.resource, index=BY_PARENT, value=name_of(project))]
    return ()


def _project_state(project: JsonObject) -> object:
    ready = conditions.find(conditions.from_wire(status_of(project).get("conditions")), PROJECT_READY)
    return ready and ready.message


def _forget_reads(ctx: ReconcileContext, project: JsonObject) -> None:
    reads = reads_of(ctx, project)
    reads.forget(INVENTORY)
    reads.forget(GRANTS)
    reads.forget(key_of(project))


CONTROLLER: Final[ControllerSpec[ProjectState, Plan]] = ControllerSpec(
    name="keystoneproject",
    kind=KIND,
    finalizer=FINALIZER,
    observe=observe,
    decide=decide,
    apply=apply,
    report=report,
    watches=(
        Watch(KEYSTONE.resource, by_index(KIND.resource, BY_KEYSTONE, lambda obj: str(key_of(obj))), _keystone_changed),
        Watch(EXTERNAL.resource, by_index(KIND.resource, BY_KEYSTONE, external_id), _keystone_changed),
        Watch(BACKEND.resource, no_keys, keys_of_change=_affected_by_backend),
        Watch(KIND.resource, no_keys, keys_of_change=_relatives),
        Watch(SECRETS, no_keys),
    ),
    indices=INDICES,
    rounds=400,  # one for each volume type and quota, in each region
    forget_reads=_forget_reads,
    deadlines=lambda project, _caches: recorded_times(project),
    server=lambda project, _caches: keystone_id(project),
    paused_with=lambda project, caches: [caches.get(keystone_type(project), keystone_key(project))],
    placement=Placement(parent=Parent(KEYSTONE.resource, "keystoneRef"), left_behind="the project stays enabled"),
)
