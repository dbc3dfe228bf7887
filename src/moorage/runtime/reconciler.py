"""Reconcile one object: observe, apply plans, then patch its status if it changed.

    add finalizer -> protect -> observe -> (decide -> apply)* -> report

Reconciliation is level-triggered: it receives a key, never the event that caused it.
"""

from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final, cast

from pydantic import ValidationError

from moorage.core import conditions
from moorage.core.edits import held_change_of
from moorage.core.errors import MoorageError
from moorage.core.meta import JsonObject, Key, Ref, is_terminating, key_of, ref_of, status_of
from moorage.core.outcome import Done, Failed, Outcome, Stalled, Waiting
from moorage.core.pause import PAUSED, overdue_notice, pause_message
from moorage.core.reconcile_request import acknowledgement
from moorage.core.spent_force import WITHOUT_FORCE, is_force_spent
from moorage.core.timestamps import format_timestamp
from moorage.kube.errors import ApiError, BadRequest, Conflict, Forbidden, Invalid, NotFound

from .children import REFUSED_WRITES, refusal_for
from .clusters.deletion import ABANDON_AFTER, gives_up, sweep
from .clusters.placement import REMOTE_CHILDREN, UNAVAILABLE, Placement, Unavailable
from .diff import merge_patch, pruned
from .late_requests import AWAITING_LATE_REQUESTS, LATE_REQUEST_BOUND
from .lazy_cache import LazyReflector, NotLoaded
from .parsing import describe
from .spec import ControllerSpec, Event, Finalized, Report
from .status import desired_status, with_further_cause

if TYPE_CHECKING:
    from .clusters.registry import Clusters
    from .context import ReconcileContext


RecordEvent = Callable[[Ref, Event], None]
"""Records an event without blocking or raising."""

OUTDATED: Final = "CRDOutdated"
"""Event reason for a CRD that is older than the operator."""
UNPARSEABLE: Final = "InvalidStoredObject"
"""Condition and event reason for a stored object that does not fit the schema of its kind."""
STATUS_RECOVERED: Final = "StatusRecovered"
_TARGET_POLL: Final = 15.0
_PAUSE_POLL: Final = 15.0
"""Notices the end of a related resource's pause even if no watch reports it."""
_LOADS_PER_OBJECT: Final = 3
_PRELOAD_AFTER: Final = 4
"""A reconcile that misses this many objects of one type loads all that its controller refers to, in one batch."""


@dataclass
class Reconciler:
    """Reconciles the objects of one kind.

    Events that the previous reconcile reported are not recorded again. After a restart, an object's first reconcile
    records events only if it wrote something, or with `repeats_events`.
    """

    spec: ControllerSpec[Any, Any]
    ctx: ReconcileContext
    record_event: RecordEvent = lambda _ref, _event: None
    clusters: Clusters | None = None
    repeats_events: bool = False
    _unavailable_since: dict[Key, datetime] = field(default_factory=dict, init=False)
    _reported: dict[Key, tuple[str, frozenset[Event]]] = field(default_factory=dict, init=False)

    async def __call__(self, key: Key) -> Outcome:
        """Reconcile one object, starting again whenever it reads an object that has to be loaded first.

        Raises:
            Conflict, Invalid: the cached object was stale; retry.
            MoorageError: a request failed.
        """
        self.ctx.probes.suspend((self.spec.kind.resource, key))

        misses: dict[LazyReflector, Counter[Key]] = {}
        while True:
            try:
                return await self._attempt(key)
            except NotLoaded as error:
                reflector = error.reflector
                keys = error.keys
            missed = misses.setdefault(reflector, Counter())
            missed[keys[0]] += 1
            if missed[keys[0]] > _LOADS_PER_OBJECT:
                raise Conflict(409, "Conflict", f"{reflector.resource.kind} {keys[0]} keeps changing")
            await reflector.load(keys)
            if missed.total() == _PRELOAD_AFTER:
                await self._preload(reflector)

    async def _preload(self, reflector: LazyReflector) -> None:
        """Load the stubs of all objects that this controller's watches map to a resource.

        Without this, a reconcile that reads hundreds of Secrets would start again for each of them.
        """
        watches = [watch for watch in self.spec.watches if watch.resource == reflector.resource]
        keys = reflector.stubs(lambda obj: any(any(watch.keys(obj, self.ctx.cache)) for watch in watches))
        with suppress(MoorageError):  # an object that this reconcile needs fails again when it is read
            await reflector.load(keys)

    async def _attempt(self, key: Key) -> Outcome:
        obj = self.ctx.cache.get(self.spec.kind.resource, key)
        if obj is None:
            return await self._gone(key)

        try:
            held = await self._with_finalizer(obj, self.spec.finalizer)
        except ApiError:
            await self._protect(self.ctx, obj)
            # Admission may refuse every write to an unparseable object except a status update.
            if await self._report_unparseable(obj) is None:
                raise
            await self._safeguard(self.ctx, obj)
            return Failed(UNPARSEABLE, "the API server refused to add the finalizer")
        if held is None:
            return await self._gone(key)

        try:
            placement = self.spec.placement
            if placement is not None and (cluster := placement.cluster(held, self.ctx.cache)):
                return await self._reconcile_on_target(key, held, placement, cluster)
            self._leave_target(key)

            if refused := await self._protect(self.ctx, held):
                return refused

            if self._only_inherited_finalizers_remain(held):
                await self._safeguard(self.ctx, held)
                await self._without_finalizer(held)
                return Done()
            return await self._reconcile(self.ctx, key, held)
        except ValidationError as error:
            await self._safeguard(self.ctx, held)
            return await self._report_unparseable(held) or self._blocked_by_another(held, error)
        except NotFound:
            if await self.ctx.refresh(self.spec.kind.resource, key) is None:
                return await self._gone(key)
            raise

    async def _protect(self, ctx: ReconcileContext, obj: JsonObject) -> Failed | None:
        """Run the `protect` phase. If a write is refused, report it: nothing else may be changed or released."""
        if self.spec.protect is None:
            return None
        try:
            await self.spec.protect(ctx, key_of(obj), obj)
        except (Forbidden, Invalid, BadRequest) as error:
            message = f"changes and deletion wait until its data can be protected: {error.message}"
            await self._report_not_ready(obj, "WriteRefused", message)
            return Failed("WriteRefused", message)
        return None

    async def _safeguard(self, ctx: ReconcileContext, obj: JsonObject) -> None:
        if self.spec.safeguard is not None:
            await self.spec.safeguard(ctx, obj)

    def _only_inherited_finalizers_remain(self, obj: JsonObject) -> bool:
        stored = set(_finalizers(obj)) if is_terminating(obj) else set()
        return bool(stored & set(self.spec.inherited_finalizers)) and not stored & {
            self.spec.finalizer,
            REMOTE_CHILDREN,
        }

    async def _report_unparseable(self, obj: JsonObject) -> Outcome | None:
        """Set Ready to False if the object cannot be parsed. The finalizer stays: its deletion policy is unknown."""
        try:
            self.spec.kind.parse(obj)
        except ValidationError as error:
            paused = "Deletion" if is_terminating(obj) and self.spec.finalizer else "Reconciliation"
            message = (
                f"{describe(error)}. {paused} is paused until you correct these fields;"
                f" see `moorage explain {self.spec.kind.kind}`"
            )
        else:
            return None
        await self._report_not_ready(obj, UNPARSEABLE, message)
        return Stalled(UNPARSEABLE, message)

    async def _report_not_ready(self, obj: JsonObject, reason: str, message: str) -> None:
        changed = await self._write_not_ready(obj, reason, message)
        self._record_events(obj, (Event("Warning", reason, message),), changed=changed)

    async def _write_not_ready(self, obj: JsonObject, reason: str, message: str) -> bool:
        """Set Ready to False, and return whether the status changed. A restore may be writing the rest meanwhile."""

        def report(live: JsonObject) -> Report:
            stored = conditions.from_wire(status_of(live).get("conditions"))
            others = [item for item in stored if item.type != "Ready"]
            return Report((*others, conditions.false("Ready", reason, message)), held=held_change_of(live))

        patch, _ = await self._write_status(obj, report)
        return bool(patch)

    def _blocked_by_another(self, obj: JsonObject, error: ValidationError) -> Outcome:
        message = f"a related resource cannot be parsed ({describe(error)}); correct the one that reports {UNPARSEABLE}"
        self._record_events(obj, (Event("Warning", UNPARSEABLE, message),), changed=True)
        return Failed(UNPARSEABLE, message)

    async def _gone(self, key: Key) -> Outcome:
        """Call `observe` for a deleted object too, so that the controller drops its cached data and metrics."""
        self._reported.pop(key, None)
        self.ctx.probes.forget((self.spec.kind.resource, key))
        self._leave_target(key)
        if self.ctx.cache.get(self.spec.kind.resource, key) is None:
            await self.spec.observe(self.ctx, key)
            if self.spec.protect is not None:
                await self.spec.protect(self.ctx, key, None)
        return Done()

    def _leave_target(self, key: Key) -> None:
        if self.spec.placement is not None and self.clusters is not None:
            self._unavailable_since.pop(key, None)
            self.clusters.release(self.spec.kind.resource, key)

    async def _reconcile_on_target(self, key: Key, obj: JsonObject, placement: Placement, cluster: str) -> Outcome:
        """Reconcile with the target's context. A deletion runs the controller's cleanup, then deletes the children."""
        assert self.clusters is not None, "a controller with a placement needs the operator's clusters"
        rt = self.spec.kind.resource
        ours = self.spec.finalizer

        if is_terminating(obj) and not {ours, REMOTE_CHILDREN} & set(_finalizers(obj)):
            self._leave_target(key)
            await self._without_finalizer(obj)  # a previous operator's
            return Done()

        ctx = self.clusters.resolve(rt, key, cluster, is_placed=placement.is_placed(obj, self.ctx.cache))
        if isinstance(ctx, Unavailable):
            return await self._without_target(obj, placement, cluster, ctx.problem)
        self._unavailable_since.pop(key, None)

        if refused := await self._protect(ctx, obj):
            return refused
        if placement.parent is not None:
            return await self._reconcile(ctx, key, obj)

        if not is_terminating(obj):
            held = await self._with_finalizer(obj, REMOTE_CHILDREN)
            return await self._gone(key) if held is None else await self._reconcile(ctx, key, held)

        if ours in _finalizers(obj):
            outcome = await self._reconcile(ctx, key, obj)
            if ours in _finalizers(self.ctx.cache.get(rt, key) or obj):
                return outcome
            return Done(after=0.0)  # removing a finalizer enqueues nothing

        await self._safeguard(ctx, obj)
        self.clusters.refuse_children(rt, ref_of(obj))
        return await self._sweep(ctx, obj, placement)

    async def _sweep(self, ctx: ReconcileContext, obj: JsonObject, placement: Placement) -> Outcome:
        """Release the object once a listing finds no children, which also catches those that were being created."""
        try:
            if await sweep(ctx, ref_of(obj), placement.optional_children):
                return Done(after=0.0)
        except ApiError as error:
            message = f"deletion waits, because target cluster {ctx.cluster} refuses to delete a child: {error}"
            await self._write_status(obj, Report(placement.unavailable(obj, message)))
            return Waiting(UNAVAILABLE, message, after=_TARGET_POLL)
        await self._without_finalizer(obj, REMOTE_CHILDREN)
        return Done()

    async def _without_target(self, obj: JsonObject, placement: Placement, cluster: str, problem: str) -> Outcome:
        """Report why the target is unavailable. A deletion waits for it, but not forever."""
        if not problem:
            return Waiting(UNAVAILABLE, f"connecting to target cluster {cluster}", after=_TARGET_POLL)
        now = self.ctx.now()
        message = f"target cluster {cluster} is unavailable: {problem}"
        if placement.is_forced(obj) or gives_up(obj, self._unavailable_since.setdefault(key_of(obj), now), now):
            text = f"target cluster {cluster} stayed unavailable, so {placement.left_behind}: {problem}"
            self._record_events(obj, (Event("Warning", placement.abandoned, text),), changed=True)
            await self._without_finalizer(obj, REMOTE_CHILDREN)
            return Done()
        if is_terminating(obj):
            message = f"deletion waits for up to {ABANDON_AFTER.seconds // 60} minutes, because {message}"
        patch, _ = await self._write_status(obj, Report(placement.unavailable(obj, message)))
        self._record_events(obj, (Event("Warning", UNAVAILABLE, message),), changed=bool(patch))
        return Waiting(UNAVAILABLE, message, after=_TARGET_POLL)

    async def _reconcile(self, shared: ReconcileContext, key: Key, obj: JsonObject) -> Outcome:
        obj = await self._with_latest_status(shared, obj)
        if paused := pause_message(obj, self.spec.paused_with(obj, shared.cache), is_command=shared.is_command):
            paused += overdue_notice(obj, shared.now())
            await self._report_not_ready(obj, PAUSED, paused)
            return Waiting(PAUSED, paused, after=_PAUSE_POLL)

        may_be_overtaken = self._expects_late_request(key)
        state = await self.spec.observe(shared, key)
        if state is None:
            return Done()
        writes = _Counter()
        ctx = shared.for_reconcile(writes)
        try:
            decision, state = await self._apply_plans(ctx, state)
        finally:
            ctx.locks.release_all()

        if isinstance(decision, Finalized):
            self._record_events(obj, decision.events, changed=True)
            if may_be_overtaken or self._expects_late_request(key):
                return await self._await_late_requests(obj)
            if self.spec.status_copy is not None:
                await self.spec.status_copy.delete(shared, obj)
            await self._without_finalizer(obj)
            return Done()

        report = self._with_outdated_crd(key, self.spec.report(state, decision))
        patch, stored = await self._write_status(obj, report, shared)
        events = (*report.events, *self._outdated(patch, stored), *await self._copy_status(shared, key))
        self._record_events(obj, events, changed=bool(patch) or writes.count > 0)
        await self._end_spent_force(key, report)
        return decision

    async def _end_spent_force(self, key: Key, report: Report) -> None:
        """Remove a force that has done its job. After a conflict, the next reconcile judges it again."""
        rt = self.spec.kind.resource
        obj = self.ctx.cache.get(rt, key)
        if obj is None or not is_force_spent(obj) or any(check.keeps_force for check in report.checks or ()):
            return

        metadata = {"resourceVersion": obj["metadata"]["resourceVersion"], "annotations": WITHOUT_FORCE}
        await self.ctx.patch(rt, key, {"metadata": metadata})

    async def _with_latest_status(self, ctx: ReconcileContext, obj: JsonObject) -> JsonObject:
        """Replace a missing or older status with its copy."""
        latest = self.spec.status_copy.latest(ctx, obj) if self.spec.status_copy else obj
        if latest is obj:
            return obj

        metadata = {"resourceVersion": obj["metadata"]["resourceVersion"]}
        body = {"metadata": metadata, "status": merge_patch(status_of(obj), status_of(latest))}
        stored = await self.ctx.patch(self.spec.kind.resource, key_of(obj), body, subresource="status")

        message = "the status was missing or older than its copy, which has replaced it"
        self.record_event(ref_of(obj), Event("Warning", STATUS_RECOVERED, message))
        return stored

    async def _copy_status(self, ctx: ReconcileContext, key: Key) -> tuple[Event, ...]:
        """Update the copy of the status. A refusal is only reported, because the status itself is intact."""
        obj = self.ctx.cache.get(self.spec.kind.resource, key) if self.spec.status_copy else None
        if obj is None or self.spec.status_copy is None:
            return ()

        try:
            await self.spec.status_copy.save(ctx, obj)
        except REFUSED_WRITES as error:
            refusal = refusal_for("StatusCopy", error)
            return (Event("Warning", "WriteRefused", f"the status has no copy: {refusal.message}"),) if refusal else ()
        return ()

    def _expects_late_request(self, key: Key) -> bool:
        return self.ctx.late_requests.may_arrive(self.spec.kind.resource, key)

    async def _await_late_requests(self, obj: JsonObject) -> Outcome:
        """Keep the finalizer, because nothing else would delete what a late request creates."""
        message = (
            "no action is needed. A request that got no response, or that a previous leader sent, may still arrive."
            f" Moorage repeats the cleanup for up to {LATE_REQUEST_BOUND:.0f} seconds after that request or the latest"
            " change of leader, and then removes the resource"
        )
        await self._write_not_ready(obj, AWAITING_LATE_REQUESTS, message)
        return Waiting(AWAITING_LATE_REQUESTS, message)

    async def _apply_plans[State](self, ctx: ReconcileContext, state: State) -> tuple[Outcome | Finalized, State]:
        spec = cast("ControllerSpec[State, Any]", self.spec)
        for _ in range(spec.rounds):
            decision = spec.decide(state)
            if isinstance(decision, Done | Waiting | Stalled | Failed | Finalized):
                return decision, state
            state = await spec.apply(ctx, state, decision)
        decision = spec.decide(state)
        if isinstance(decision, Done | Waiting | Stalled | Failed | Finalized):
            return decision, state
        text = f"did not converge in {spec.rounds} steps; the next one would be {type(decision).__name__}"
        return Failed("TooManySteps", text), state

    async def _with_finalizer(self, obj: JsonObject, ours: str | None) -> JsonObject | None:
        """Add a finalizer, unless the object is being deleted."""
        if ours is None or is_terminating(obj) or ours in _finalizers(obj):
            return obj
        return await self._edit_finalizers(obj, lambda stored: [*stored, ours])

    async def _without_finalizer(self, obj: JsonObject, *also: str) -> None:
        ours = (self.spec.finalizer, *self.spec.inherited_finalizers, *also)
        await self._edit_finalizers(obj, lambda stored: [item for item in stored if item not in ours])

    async def _edit_finalizers(self, obj: JsonObject, edit: Callable[[list[str]], list[str]]) -> JsonObject | None:
        """Patch the finalizers, retrying a few conflicts. Returns None if the object no longer exists."""
        rt = self.spec.kind.resource
        uid = obj["metadata"].get("uid")

        for _ in range(4):
            desired = edit(_finalizers(obj))
            if desired == _finalizers(obj):
                return obj

            key = key_of(obj)
            try:
                return await self.ctx.patch_finalizers(rt, key, desired, obj["metadata"].get("resourceVersion"))
            except NotFound:
                self.ctx.cache.forget(rt, key, str(uid or ""))
                return None
            except (Conflict, Invalid) as error:
                refused = error

            fresh = await self.ctx.refresh(rt, key)
            if fresh is None or fresh["metadata"].get("uid") != uid:
                return None
            if is_terminating(fresh) and not is_terminating(obj):
                return fresh
            obj = fresh

        raise refused

    async def _write_status(
        self, obj: JsonObject, report: Report | Callable[[JsonObject], Report], children: ReconcileContext | None = None
    ) -> tuple[JsonObject, JsonObject]:
        """Patch the status if it differs. Return the patch and the stored status, both empty if nothing was sent.

        resourceVersion is the only precondition that the status subresource accepts, and it keeps the status off an
        object that was recreated under the same name. After a conflict, the patch is computed again.

        `children` is the context that has the copy of the status, if the report may change a record.
        """
        rt = self.spec.kind.resource
        uid = obj["metadata"].get("uid")
        generation = obj["metadata"].get("generation", 0)
        now = format_timestamp(self.ctx.now())
        key = key_of(obj)
        copy = self.spec.status_copy

        live: JsonObject | None = self.ctx.cache.get(rt, key) or obj
        for _ in range(4):
            if live is None or live["metadata"].get("uid") != uid:
                return {}, {}

            # The status may have been emptied during this reconcile, and the report has only what it changes.
            base = copy.latest(children, live) if copy and children else live
            refusals = self.ctx.probes.lockouts.to_store((rt, key), base, self.ctx.now())
            current = report if isinstance(report, Report) else report(base)
            desired = desired_status(base, current, generation, now, refusals) | acknowledgement(obj)
            if copy and children:
                desired = copy.counted(children, base, desired)

            patch = merge_patch(live.get("status") or {}, desired)
            if not patch:
                return {}, {}

            body = {"metadata": {"resourceVersion": live["metadata"].get("resourceVersion")}, "status": patch}
            try:
                stored = await self.ctx.patch(rt, key, body, subresource="status")
            except Conflict as error:
                refused = error
                live = await self.ctx.refresh(rt, key)
            else:
                return patch, stored.get("status") or {}

        raise refused

    def _outdated(self, patch: JsonObject, stored: JsonObject) -> tuple[Event, ...]:
        """Warn if an old CRD pruned status fields. Helm does not upgrade CRDs."""
        lost = ", ".join(sorted(set(pruned(patch, stored, "status"))))
        if not lost:
            return ()
        crd = f"{self.spec.kind.plural}.{self.spec.kind.group}"
        text = f"the API server dropped {lost}: CRD {crd} is older than the operator. Apply the CRDs of this version"
        return (Event("Warning", OUTDATED, text),)

    def _with_outdated_crd(self, key: Key, report: Report) -> Report:
        """Repeat the previous reconcile's warning in an unmet Ready, because a dropped field may be what it awaits."""
        _, events = self._reported.get(key, ("", ()))
        for event in events:
            if event.reason == OUTDATED:
                return replace(report, conditions=with_further_cause(report.conditions, event.message))
        return report

    def _record_events(self, obj: JsonObject, events: tuple[Event, ...], *, changed: bool) -> None:
        ref = ref_of(obj)
        known = self._reported.get(ref.key)
        before = known[1] if known is not None and known[0] == ref.uid else None
        self._reported[ref.key] = (ref.uid, frozenset(events))
        if before is None and not (changed or self.repeats_events):
            return
        for event in events:
            if before is None or event not in before:
                self.record_event(event.subject or ref, event)


class _Counter:
    """A write guard that only counts."""

    def __init__(self) -> None:
        self.count = 0

    def __call__(self) -> None:
        self.count += 1


def _finalizers(obj: JsonObject) -> list[str]:
    return list(obj["metadata"].get("finalizers") or ())
