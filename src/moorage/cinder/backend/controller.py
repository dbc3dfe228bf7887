"""The CinderBackend controller and its watches. Each backend is reconciled on its own, so none can delay another."""

from collections.abc import Mapping
from functools import partial
from typing import Final

from moorage.cinder import indices
from moorage.cinder.types.backend import KIND
from moorage.cinder.types.service import KIND as CINDER
from moorage.cinder.workload.baseline import annotation_of
from moorage.cinder.workload.names import SCHEDULER, backend_label
from moorage.core.meta import JsonObject, key_of
from moorage.core.pause import is_paused
from moorage.openstack.kinds import DEPLOYMENT, SECRET
from moorage.runtime.clusters.placement import Parent, Placement
from moorage.runtime.projection import rolled_out
from moorage.runtime.spec import ControllerSpec, Watch, by_index

from .apply import apply
from .credentials import CREDENTIALS_READY
from .decide import decide
from .observe import observe
from .report import report
from .state import FINALIZER, FORCE_RELEASE, BackendState, Plan


def _labelled_backend(child: JsonObject) -> str:
    label = backend_label(child)
    return label and f"{key_of(child).namespace}/{label}"


def _cinder_of_scheduler(deployment: JsonObject) -> str:
    name = str(key_of(deployment))
    return name.removesuffix(f"-{SCHEDULER}") if name.endswith(f"-{SCHEDULER}") else ""


def _baseline_changed(old: JsonObject | None, new: JsonObject | None) -> bool:
    return (annotation_of(old), rolled_out(old)) != (annotation_of(new), rolled_out(new))


def _spec_changed(old: JsonObject | None, new: JsonObject | None) -> bool:
    """Whether an object was created, deleted, paused or resumed, or its spec changed.

    Of the annotations, only a pause counts, because detaching one backend changes others.
    """
    if old is None or new is None or is_paused(old) != is_paused(new):
        return True

    fields = ("uid", "generation", "deletionTimestamp")
    return any(old["metadata"].get(name) != new["metadata"].get(name) for name in fields)


_WATCHES: Final = (
    Watch(CINDER.resource, by_index(KIND.resource, indices.BACKENDS_OF), _spec_changed),
    Watch(DEPLOYMENT, by_index(KIND.resource, indices.BACKENDS_OF, _cinder_of_scheduler), _baseline_changed),
    Watch(SECRET, by_index(KIND.resource, indices.BACKENDS_WITH_KEY)),
    *(
        Watch(kind, by_index(KIND.resource, indices.BACKENDS_BY_LABEL, _labelled_backend))
        for kind in indices.BACKEND_CHILD_KINDS
    ),
)


def build_controller(host_mounts: Mapping[str, str] | None = None) -> ControllerSpec[BackendState, Plan]:
    """Build a controller. In one-machine mode, `host_mounts` gives the directory of each `server:path` export."""
    return ControllerSpec(
        name="cinderbackend",
        kind=KIND,
        finalizer=FINALIZER,
        observe=partial(observe, host_mounts or {}),
        decide=decide,
        apply=apply,
        report=report,
        watches=_WATCHES,
        indices=indices.INDICES,
        server=lambda backend, _caches: str(indices.parent_key(backend)),
        paused_with=lambda backend, caches: [caches.get(CINDER.resource, indices.parent_key(backend))],
        placement=Placement(
            condition=CREDENTIALS_READY,
            parent=Parent(CINDER.resource, "cinderRef"),
            abandoned="ServiceRemoveSkipped",
            left_behind="the service was not removed from the registry",
            force_release=FORCE_RELEASE,
        ),
    )


CONTROLLER: Final = build_controller()
