"""The Cinder controller and its watches."""

from collections.abc import Iterable, Mapping
from functools import partial
from typing import Final

from moorage.cinder import indices
from moorage.cinder.service.apply import apply
from moorage.cinder.service.connections.credentials import secret_names
from moorage.cinder.service.decide import decide
from moorage.cinder.service.observe import PURGE_JOBS, observe
from moorage.cinder.service.report import report
from moorage.cinder.service.state import CinderState, Plan
from moorage.cinder.types.backend import KIND as BACKEND
from moorage.cinder.types.backup_backend import KIND as BACKUP_BACKEND
from moorage.cinder.types.service import KIND, PROFILE, parse_cinder
from moorage.cinder.workload.names import MIGRATION, backend_label
from moorage.core.meta import JsonObject, Key, controller_of, key_of, text_at, value_at
from moorage.openstack.external.kinds import CREATED
from moorage.openstack.external.protection import protect_database
from moorage.openstack.kinds import (
    CONFIG_MAP,
    CRON_JOB,
    DEPLOYMENT,
    JOB,
    NETWORK_POLICY,
    PDB,
    SECRET,
    SERVICE,
    WITHOUT_DATA,
)
from moorage.openstack.migrations import drop_defaulted_tls_mode
from moorage.runtime.clusters.placement import Placement
from moorage.runtime.context import ReconcileContext
from moorage.runtime.orphans import Orphans
from moorage.runtime.pruning_guard import PruningGuard
from moorage.runtime.spec import Caches, ControllerSpec, Index, Watch, by_index, declared_change, owned

_WITH_SECRET: Final = "cinder/with-secret"  # noqa: S105 - the name of an index
_WITH_POLICY: Final = "cinder/with-policy"
_BACKENDS_PER_SECOND: Final = 100
_MIN_DELAY: Final = 1.0
_MAX_DELAY: Final = 5.0


def _secrets_of(cinder: JsonObject) -> Iterable[str]:
    return [f"{key_of(cinder).namespace}/{name}" for name in secret_names(parse_cinder(cinder).resolved().spec)]


def _policy_of(cinder: JsonObject) -> Iterable[str]:
    name = text_at(cinder, "spec", "policyOverrides", "configMapRef", "name")
    return [f"{key_of(cinder).namespace}/{name}"] if name else []


def _cron_job_of(job: JsonObject) -> Iterable[str]:
    owner = controller_of(job)
    return [owner.uid] if owner is not None and owner.kind == CRON_JOB.kind else []


def _by_purge_job(job: JsonObject, _caches: Caches) -> Iterable[Key]:
    labels = job["metadata"].get("labels") or {}
    if labels.get("app.kubernetes.io/name") == PROFILE.name and _cron_job_of(job):
        yield Key(key_of(job).namespace, labels.get("app.kubernetes.io/instance", ""))


def _by_key_secret(secret: JsonObject, caches: Caches) -> Iterable[Key]:
    backends = caches.list(BACKUP_BACKEND.resource, index=indices.BACKUP_BACKENDS_WITH_KEY, value=str(key_of(secret)))
    return map(indices.parent_key, backends)


def _of_backend(old: JsonObject | None, new: JsonObject | None) -> bool:
    return bool(backend_label(new or old or {"metadata": {}}))


def _of_migration(old: JsonObject | None, new: JsonObject | None) -> bool:
    """Whether this updates the Secret that lists all backends. Without a delay, each write would cause the next."""
    if old is None or new is None or (owner := controller_of(new)) is None:
        return False
    return key_of(new).name == f"{owner.key.name}-{MIGRATION}"


def _of_cinder(old: JsonObject | None, new: JsonObject | None) -> bool:
    return not _of_backend(old, new) and not _of_migration(old, new)


def _backend_delay(key: Key, caches: Caches) -> float:
    """Return how many seconds a backend's change waits before its Cinder is reconciled.

    A Cinder's reconcile reads all of its backends, so the more it has, the longer their changes are batched.
    """
    count = value_at(caches.get(KIND.resource, key), "status", "backends")
    if not isinstance(count, int):
        return _MIN_DELAY
    return min(max(count / _BACKENDS_PER_SECOND, _MIN_DELAY), _MAX_DELAY)


_PRUNING: Final = PruningGuard(PROFILE.common_labels, (SECRET,))
_ORPHANS: Final = Orphans(PROFILE.common_labels, WITHOUT_DATA)
_WATCHES: Final = (
    *_PRUNING.watches,
    *_ORPHANS.watches,
    *(Watch(kind, owned(KIND)) for kind in (CONFIG_MAP, SERVICE, CRON_JOB, PDB, NETWORK_POLICY)),
    *(Watch(kind, owned(KIND), _of_cinder) for kind in indices.BACKEND_CHILD_KINDS),
    Watch(SECRET, by_index(KIND.resource, _WITH_SECRET)),
    Watch(CONFIG_MAP, by_index(KIND.resource, _WITH_POLICY)),
    Watch(JOB, _by_purge_job),
    Watch(SECRET, _by_key_secret),
    Watch(BACKUP_BACKEND.resource, lambda backend, _caches: [indices.parent_key(backend)], declared_change),
    Watch(DEPLOYMENT, owned(KIND), _of_backend, _backend_delay),
    Watch(SECRET, owned(KIND), _of_migration, _backend_delay),
    Watch(BACKEND.resource, lambda backend, _caches: [indices.parent_key(backend)], delay=_backend_delay),
)
_INDICES: Final = (
    *_PRUNING.indices,
    *_ORPHANS.indices,
    *indices.INDICES,
    *indices.BACKUP_INDICES,
    Index(KIND.resource, _WITH_SECRET, _secrets_of, declared=True),
    Index(KIND.resource, _WITH_POLICY, _policy_of, declared=True),
    Index(JOB, PURGE_JOBS, _cron_job_of),
)


async def _protect(ctx: ReconcileContext, key: Key, obj: JsonObject | None) -> None:
    if obj is not None:
        await protect_database(ctx.client, obj)
        await drop_defaulted_tls_mode(ctx, KIND.resource, obj)
    await _ORPHANS.adopt(ctx, obj)
    await _PRUNING.annotate(ctx, key, obj)


def build_controller(host_mounts: Mapping[str, str] | None = None) -> ControllerSpec[CinderState, Plan]:
    """Build a controller. Children are garbage collected, so it needs no finalizer.

    In one-machine mode, `host_mounts` gives the directory of each `server:path` export.
    """
    return ControllerSpec(
        name="cinder",
        kind=KIND,
        finalizer=None,
        observe=partial(observe, host_mounts or {}),
        decide=decide,
        apply=apply,
        report=report,
        watches=_WATCHES,
        indices=_INDICES,
        protect=_protect,
        # It runs the service of its backup backend.
        paused_with=lambda obj, caches: caches.list(
            BACKUP_BACKEND.resource, index=indices.BACKUP_BACKENDS_OF, value=str(key_of(obj))
        ),
        placement=Placement(condition="SecretsReady", optional_children=CREATED),
    )


CONTROLLER: Final = build_controller()
