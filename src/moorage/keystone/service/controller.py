"""The Keystone controller."""

from functools import partial
from typing import Final

from moorage.core.meta import JsonObject, Key, is_terminating, key_of
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.service import KIND, PROFILE
from moorage.openstack.external.kinds import CREATED
from moorage.openstack.external.protection import protect_database
from moorage.openstack.kinds import PVC, SECRET, WITHOUT_DATA
from moorage.openstack.migrations import drop_defaulted_tls_mode
from moorage.runtime.clusters.placement import Placement
from moorage.runtime.context import ReconcileContext
from moorage.runtime.orphans import Orphans
from moorage.runtime.pruning_guard import PruningGuard
from moorage.runtime.spec import ControllerSpec

from .apply import apply
from .decide import decide
from .keys.backup import protect_backups
from .keys.retention import RETAINED, corrections, retention_of
from .observe import BACKENDS_OF, INDICES, WATCHES, observe
from .plan import Plan
from .report import report
from .rules.takeover import FINALIZERS
from .state import KeystoneState

_PRUNING: Final = PruningGuard(PROFILE.common_labels, (PVC, SECRET))
_ORPHANS: Final = Orphans(PROFILE.common_labels, WITHOUT_DATA, tuple(suffix for _, suffix in RETAINED))


async def _protect(ctx: ReconcileContext, key: Key, obj: JsonObject | None) -> None:
    if obj is not None:
        await protect_database(ctx.client, obj)
        await drop_defaulted_tls_mode(ctx, KIND.resource, obj)
        if set(FINALIZERS) & set(obj["metadata"].get("finalizers") or ()):
            await protect_backups(ctx, obj)
    await _ORPHANS.adopt(ctx, obj)
    await _PRUNING.annotate(ctx, key, obj)


async def _follow_deletion_policy(ctx: ReconcileContext, obj: JsonObject) -> None:
    retention = retention_of(obj)
    if retention.delete and is_terminating(obj):  # a new owner would undo a deletion that orphans the children
        return
    namespace = obj["metadata"]["namespace"]
    for action in list(corrections(retention, lambda kind, name: ctx.cache.get(kind, Key(namespace, name)))):
        await ctx.patch(action.resource, key_of(action.live), action.patch)


def build_controller() -> ControllerSpec[KeystoneState, Plan]:
    """Build a controller with its own tokens. Children are garbage collected, so it needs no finalizer."""
    return ControllerSpec(
        name="keystone",
        kind=KIND,
        finalizer=None,
        observe=partial(observe, {}),
        decide=decide,
        apply=apply,
        report=report,
        watches=(*WATCHES, *_PRUNING.watches, *_ORPHANS.watches),
        indices=(*INDICES, *_PRUNING.indices, *_ORPHANS.indices),
        protect=_protect,
        safeguard=_follow_deletion_policy,
        # It writes the files of its backends, and restarts the pods that they share.
        paused_with=lambda obj, caches: caches.list(BACKEND.resource, index=BACKENDS_OF, value=str(key_of(obj))),
        placement=Placement(condition="SecretsReady", optional_children=CREATED),
        inherited_finalizers=FINALIZERS,
    )


CONTROLLER: Final[ControllerSpec[KeystoneState, Plan]] = build_controller()
