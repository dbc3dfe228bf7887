"""Declare a controller: its reconcile phases, watches and indexes."""

from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING, Any, Literal

from pydantic import ValidationError

from moorage.core.conditions import Condition
from moorage.core.edits import HeldChange
from moorage.core.health import Check
from moorage.core.meta import JsonObject, Key, Ref, ResourceType, controller_of, key_of
from moorage.core.outcome import Outcome

from .cache_reader import Caches as Caches

if TYPE_CHECKING:
    from moorage.schema.kind import Kind

    from .clusters.placement import Placement
    from .context import ReconcileContext
    from .status_copy import StatusCopy


@dataclass(frozen=True, slots=True)
class Event:
    """A Kubernetes Event about the reconciled object, or about `subject` if that is set."""

    type: Literal["Normal", "Warning"]
    reason: str
    message: str
    subject: Ref | None = field(default=None, repr=False)


@dataclass(frozen=True, slots=True)
class Finalized:
    """Returned by `decide` when cleanup is complete. The reconciler records `events` and removes the finalizer."""

    events: tuple[Event, ...] = ()


@dataclass(frozen=True, slots=True)
class Report:
    """The result of the `report` phase.

    Args:
        conditions: all of the object's conditions. Types that are left out are removed.
        status: other status fields by JSON name. None removes a field, and a missing one stays.
        events: recorded unless the previous reconcile reported them too.
        checks: give `status.health`, with causes before their effects. None if the kind has no such field.
        held: gives `status.heldChange`, which None removes, and adds to `status.rejections`.
    """

    conditions: tuple[Condition, ...] = ()
    status: JsonObject = field(default_factory=dict)
    events: tuple[Event, ...] = ()
    checks: tuple[Check, ...] | None = None
    held: HeldChange | None = None


Keys = Callable[[JsonObject, Caches], Iterable[Key]]
"""Maps a watched object to the keys to enqueue."""

Relevant = Callable[[JsonObject | None, JsonObject | None], bool]
"""Whether a change from old to new should enqueue anything. None is an absent object."""


def any_change(_old: JsonObject | None, _new: JsonObject | None) -> bool:
    return True


def declared_change(old: JsonObject | None, new: JsonObject | None) -> bool:
    """Whether the spec, labels or annotations changed, or deletion began. Status and finalizers are ignored."""
    if old is None or new is None:
        return True
    before = old["metadata"]
    after = new["metadata"]
    fields = ("uid", "generation", "labels", "annotations", "deletionTimestamp")
    return any(before.get(name) != after.get(name) for name in fields)


@dataclass(frozen=True, slots=True)
class _SkipUnparseable:
    """Leave unparseable objects out of an index. Their own controller reports them."""

    values: Callable[[JsonObject], Iterable[str]]

    def __call__(self, obj: JsonObject) -> Iterable[str]:
        try:
            return tuple(self.values(obj))
        except ValidationError:
            return ()


@dataclass(frozen=True, slots=True)
class Index:
    """An index for `cache.list(index=name)`.

    With `declared`, the values depend only on the spec, and are recomputed only when the generation changes.
    """

    resource: ResourceType
    name: str
    values: Callable[[JsonObject], Iterable[str]]
    declared: bool = False

    def __post_init__(self) -> None:
        object.__setattr__(self, "values", _SkipUnparseable(self.values))


@dataclass(frozen=True, slots=True)
class Watch:
    """A type to cache, and the keys that its changes enqueue. Changes within `delay` seconds cause one reconcile.

    `keys_of_change` adds keys that depend on the difference between two versions of an object.

    For a built-in type, `keys` and indexes may use only what a `Stub` has. So may `relevant` for Secrets and
    ConfigMaps.
    """

    resource: ResourceType
    keys: Keys
    relevant: Relevant = any_change
    delay: float | Callable[[Key, Caches], float] = 0.0
    keys_of_change: Callable[[JsonObject | None, JsonObject | None, Caches], Iterable[Key]] = lambda *_: ()

    def delay_for(self, key: Key, caches: Caches) -> float:
        return self.delay(key, caches) if callable(self.delay) else self.delay


def no_keys(_obj: JsonObject, _caches: Caches) -> Iterable[Key]:
    """Enqueue nothing. This is for types that are cached but trigger no reconcile."""
    return ()


def owned(kind: Kind[Any]) -> Keys:
    """Enqueue the controlling owner, if it is of this kind."""

    def keys(obj: JsonObject, _caches: Caches) -> Iterable[Key]:
        found = controller_of(obj)
        if found is None or found.kind != kind.kind or found.api_version.partition("/")[0] != kind.group:
            return ()
        return (found.key,)

    return keys


def by_index(resource: ResourceType, index: str, value: Callable[[JsonObject], str] | None = None) -> Keys:
    """Enqueue the objects that `index` lists under `value(obj)`, unless that is empty. The default is its key."""

    def keys(obj: JsonObject, caches: Caches) -> Iterable[Key]:
        desired = value(obj) if value else str(key_of(obj))
        if not desired:
            return ()
        return [key_of(item) for item in caches.list(resource, index=index, value=desired)]

    return keys


@dataclass(frozen=True)
class ControllerSpec[State, Plan]:
    """The controller of one kind.

    Args:
        name: its name in metrics and logs.
        finalizer: added first, and removed when `decide` returns Finalized. None if deletion needs no cleanup.
        observe: reads the state. For a deleted object it drops cached data and metrics, and returns None.
        decide: pure; returns the next plan, an outcome or Finalized.
        apply: performs one plan and returns the updated state.
        report: pure; returns conditions, status fields and events.
        watches: other types to watch.
        optional_types: watched types that RBAC may forbid. The operator starts without them, unless another controller
            needs them, and `observe` must check `Reflector.denial`.
        inherited_finalizers: those of a previous operator, which are removed once the object is deleted and finalized.
        rounds: the most plans per reconcile.
        protect: makes data safe from other tools, before any other write to a child. It gets the stored object, which
            may be invalid or terminating, or None after its deletion.
        safeguard: applies the deletion policy when the phases cannot, because the stored object cannot be parsed or is
            about to be released.
        placement: lets the children run on a target cluster. Every kind of child must then be among `watches`.
        paused_with: finds the other resources whose pause also pauses an object.
        server: names the remote server that an object shares with others, so that one that hangs cannot take
            every worker.
        reconcile_probes: whether an object's reconcile runs checks itself, and so must repeat at every probe interval.
        forget_reads: drops what the controller remembers of an object's state on a remote server. Set it if the
            controller writes to one, so that it repairs the effect of late requests (see `late_requests`).
        status_copy: keeps the records of the status through its loss. Secrets must then be among `watches`.
        deadlines: the times at which an object is reconciled at once, ahead of all background work.
    """

    name: str
    kind: Kind[Any]
    finalizer: str | None
    observe: Callable[[ReconcileContext, Key], Awaitable[State | None]]
    decide: Callable[[State], Plan | Outcome | Finalized]
    apply: Callable[[ReconcileContext, State, Plan], Awaitable[State]]
    report: Callable[[State, Outcome], Report]
    watches: tuple[Watch, ...] = ()
    indices: tuple[Index, ...] = ()
    rounds: int = 40
    safeguard: Callable[[ReconcileContext, JsonObject], Awaitable[None]] | None = None
    placement: Placement | None = None
    inherited_finalizers: tuple[str, ...] = ()
    protect: Callable[[ReconcileContext, Key, JsonObject | None], Awaitable[None]] | None = None
    paused_with: Callable[[JsonObject, Caches], Iterable[JsonObject | None]] = lambda _obj, _caches: ()
    server: Callable[[JsonObject, Caches], str] = lambda _obj, _caches: ""
    reconcile_probes: Callable[[JsonObject], bool] = lambda _obj: False
    forget_reads: Callable[[ReconcileContext, JsonObject], None] | None = None
    optional_types: tuple[ResourceType, ...] = ()
    status_copy: StatusCopy | None = None
    deadlines: Callable[[JsonObject, Caches], Iterable[datetime]] = lambda _obj, _caches: ()
