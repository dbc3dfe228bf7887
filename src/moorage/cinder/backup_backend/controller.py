"""The CinderBackupBackend controller. It only reports, so deleting a backup backend needs no finalizer."""

from typing import Final, NoReturn

from moorage.cinder import indices
from moorage.cinder.types.backup_backend import KIND
from moorage.cinder.types.service import KIND as CINDER
from moorage.cinder.types.service import parse_cinder
from moorage.core import conditions
from moorage.core.meta import Key, status_of
from moorage.core.outcome import Done
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import ControllerSpec, Watch, by_index

from .report import BackupBackendState, report


async def observe(ctx: ReconcileContext, key: Key) -> BackupBackendState | None:
    obj = ctx.cache.get(KIND.resource, key)
    if obj is None:
        return None
    parent = ctx.cache.get(CINDER.resource, indices.parent_key(obj))
    if parent is None:
        return BackupBackendState(KIND.parse(obj))
    reported = conditions.from_wire(status_of(parent).get("conditions"))
    return BackupBackendState(KIND.parse(obj), parse_cinder(parent), reported)


async def _apply(_ctx: ReconcileContext, state: BackupBackendState, _plan: NoReturn) -> BackupBackendState:
    return state


CONTROLLER: Final[ControllerSpec[BackupBackendState, NoReturn]] = ControllerSpec(
    name="cinderbackupbackend",
    kind=KIND,
    finalizer=None,
    observe=observe,
    decide=lambda _state: Done(),
    apply=_apply,
    report=report,
    watches=(Watch(CINDER.resource, by_index(KIND.resource, indices.BACKUP_BACKENDS_OF)),),
    paused_with=lambda backend, caches: [caches.get(CINDER.resource, indices.parent_key(backend))],
    indices=indices.BACKUP_INDICES,
)
