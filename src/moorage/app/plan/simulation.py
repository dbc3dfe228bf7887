"""Run the ExternalKeystone and backend controllers until they have nothing left to do, and collect their writes."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from typing import Final, cast

from moorage.app.triggers import held_change
from moorage.core.addresses import Network
from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.errors import ExternalError, RefusedError
from moorage.core.health import Result
from moorage.core.meta import JsonObject, Key, Ref, key_of, status_of
from moorage.core.secret import SecretText
from moorage.http.client import Calls
from moorage.http.sessions import Sessions
from moorage.keystone import backend, external
from moorage.keystone.backend import causes
from moorage.keystone.backend.adoption.policy import reclaims
from moorage.keystone.backend.decide import AnyState
from moorage.keystone.backend.decide_deletion import CREATE_GRACE_SECONDS
from moorage.keystone.backend.directory.config.state import IGNORED, UserLookup
from moorage.keystone.backend.directory.observe_roles import with_directory_roles
from moorage.keystone.backend.directory.state import DirectoryState
from moorage.keystone.backend.federation.hand_edits import bypassed_edit
from moorage.keystone.backend.federation.mapping_gate import missing_objects
from moorage.keystone.backend.federation.state import FederationState
from moorage.keystone.backend.ldap.probe import PENDING
from moorage.keystone.backend.markers import owner_of
from moorage.keystone.backend.observe import observe
from moorage.keystone.backend.render_inputs import Fault
from moorage.keystone.backend.sign_on.sidecar import provider_name
from moorage.openstack.audit.findings import Gap
from moorage.openstack.identity.client import Identity, IdentityError, Login, Tokens
from moorage.runtime.context import ReconcileContext
from moorage.runtime.lockouts import Lockouts
from moorage.runtime.probes import Prober
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import Event

from .changes import Change, describe
from .file_changes import FileComparison
from .overlay import Overlay, Read, Write
from .remaining_roles import RemainingRole, remaining_roles
from .report import Report, build_report
from .resources import Resources
from .stand_ins import with_same_user_ids, with_stored_bind_users
from .store import Store

_BACKENDS: Final = backend.KIND.resource
MAX_ROUNDS: Final = 30
"""Rounds that change something, not counting those that wait for a probe or a fetch."""
_MAX_HOLDS: Final = 3
"""Forcing one held change can reveal another."""
PENDING_POLL: Final = 0.2
ROLE_RETAINED: Final = "RoleRetained"


async def simulate(
    resources: Resources, read: Read, url: str, allowed: tuple[Network, ...] = (), lockouts: Lockouts | None = None
) -> Report:
    """Directories are really probed, and provider metadata is really fetched from `allowed` or public networks."""
    cloud = Overlay(read)
    cloud.names.update(_recorded_names(resources.backends))
    recognized = set() if resources.has_status else await _take_uids_from_markers(resources.backends, cloud)
    resources = await with_stored_bind_users(resources, _identity_of(cloud))
    files = FileComparison(resources, recognized)

    async with Sessions(allowed=allowed) as http:
        http.guarded = cast("Calls", cloud)
        simulation = _Simulation(resources, cloud, files, http, lockouts or Lockouts())

        await simulation.converge(held=False)
        backends = simulation.declared_backends()
        simulation.warnings += simulation.mapping_warnings()
        remaining, unread = await simulation.remaining_roles()

        for _ in range(_MAX_HOLDS):
            if await simulation.force_held_changes():
                await simulation.converge(held=True)

    changes = _without_blind_rewrites(simulation.changes, recognized | resources.stand_ins.keys())
    report = build_report(url, resources, changes, backends, files.uncompared, cloud)
    return replace(report, warnings=simulation.warnings, remaining=remaining, gaps=[*report.gaps, *unread])


def _identity_of(cloud: Overlay) -> Identity:
    return Identity(cloud, Login("", "", SecretText("")), Tokens(partial(datetime.now, UTC)))


def _recorded_names(backends: list[JsonObject]) -> Iterator[tuple[str, str]]:
    """Yield IDs with their names. Nothing looks up the group, role or project of an assignment to revoke."""
    for obj in backends:
        for group in (status_of(obj).get("applied") or {}).get("groups") or ():
            yield group.get("id", ""), group["name"]
            for grant in group.get("grants") or ():
                yield grant["roleID"], grant["role"]
                yield grant.get("projectID", ""), grant.get("project", "")


async def _take_uids_from_markers(backends: list[JsonObject], cloud: Overlay) -> set[Key]:
    """Assume that an object which is marked with a backend's name belongs to it. Return those backends."""
    identity = _identity_of(cloud)
    recognized = set()

    for obj in backends:
        parsed = backend.KIND.parse(obj)
        with suppress(IdentityError):  # the overlay reports it
            owner = owner_of(await identity.domain_named(parsed.spec.domain.name))
            if parsed.spec.type != "LDAP":
                owner = owner_of(await identity.federation.provider(provider_name(parsed))) or owner

            if owner and Key(owner.namespace, owner.name) == parsed.key and not reclaims(parsed, owner.uid):
                obj["metadata"]["uid"] = owner.uid
                recognized.add(parsed.key)

    return recognized


def _without_blind_rewrites(changes: list[Change], blind: set[Key]) -> list[Change]:
    """Without its status or Secret, a backend cannot tell that Keystone has its password, and would resend it."""
    unchanged = blind - {item.backend for item in changes if item.fields and _stores_config(item)}
    return [item for item in changes if item.backend not in unchanged or not (item.temporary or _stores_config(item))]


def _stores_config(change: Change) -> bool:
    return change.write.kind == "config" and not change.temporary


class _Simulation:
    def __init__(
        self, resources: Resources, cloud: Overlay, files: FileComparison, http: Sessions, lockouts: Lockouts
    ) -> None:
        self.warnings = list(resources.warnings)
        self.changes: list[Change] = []
        self._resources = resources
        self._cloud = cloud
        self._files = files
        self._is_pending = False
        self._first_states: dict[Key, FederationState] = {}
        self._last_states: dict[Key, AnyState] = {}

        objects = (resources.keystone, *resources.backends, *resources.secrets)
        self._store = Store((external.CONTROLLER, backend.CONTROLLER), objects)

        now = datetime.now(UTC)  # a stopped clock repeats no probe, and so no failed bind
        ctx = ReconcileContext(
            self._store.client, self._store.cache, http, clock=lambda: now, probes=Prober(lockouts=lockouts)
        )
        self._reconcile_keystone = Reconciler(external.CONTROLLER, ctx)
        self._reconcile_backend = Reconciler(replace(backend.CONTROLLER, observe=self._observe), ctx, self._note_event)

    def declared_backends(self) -> list[JsonObject]:
        return [obj for obj in self._store.cache.list(_BACKENDS) if key_of(obj) in self._resources.declared]

    async def converge(self, *, held: bool) -> None:
        for _ in range(MAX_ROUNDS):
            before = (self._store.version, len(self.changes))
            await self._reconcile_all(held)

            while self._is_pending:  # probes and fetches have their own time limits
                await asyncio.sleep(PENDING_POLL)
                await self._reconcile_all(held)

            if before == (self._store.version, len(self.changes)):
                self.changes += self._files.changes(self._store.cache, held=held)
                return

        raise ExternalError("plan", f"the controllers did not settle in {MAX_ROUNDS} rounds", "Report this as a bug")

    def mapping_warnings(self) -> Iterator[str]:
        for key, state in self._last_states.items():
            if isinstance(state, FederationState) and not state.terminating:
                warnings = (bypassed_edit(state), *missing_objects(state))
                yield from (f"{key}: {warning}" for warning in warnings if warning)

    async def remaining_roles(self) -> tuple[list[RemainingRole], list[Gap]]:
        remaining = []
        unread = []
        for key, before in self._first_states.items():
            after = self._last_states[key]
            assert isinstance(after, FederationState), "a backend's type is immutable"
            try:
                remaining += await remaining_roles(before, after, _identity_of(self._cloud))
            except IdentityError as error:
                unread.append(Gap("failed", f"the roles that users of {key} keep", error.why))

        return remaining, unread

    async def force_held_changes(self) -> bool:
        """Do what `moorage force-rollout` does, and return whether anything was held."""
        before = self._store.version
        for obj in self.declared_backends():
            with suppress(RefusedError):
                annotations = {FORCE_ROLLOUT: held_change(obj).revision}
                await self._store.patch(_BACKENDS, key_of(obj), {"metadata": {"annotations": annotations}})

        return self._store.version != before

    async def _reconcile_all(self, held: bool) -> None:
        self._is_pending = False
        await self._reconcile_keystone(key_of(self._resources.keystone))

        for key in map(key_of, self._store.cache.list(_BACKENDS)):
            self._cloud.on_write = partial(self._record, key, held)
            await self._reconcile_backend(key)

        self._store.remove_finalized(_BACKENDS)

    def _note_event(self, ref: Ref, event: Event) -> None:
        if event.reason == ROLE_RETAINED:
            self.warnings.append(f"{ref.key}: {event.message}")

    def _record(self, key: Key, held: bool, write: Write) -> None:
        domain = self._last_states[key].domain_name
        self.changes.append(describe(key, write, self._cloud, domain=domain, held=held))

    async def _observe(self, ctx: ReconcileContext, key: Key) -> AnyState | None:
        state = await observe(ctx, key, monitors=False)
        if state is None:
            return None

        self._last_states[key] = state
        if is_pending(state):
            self._is_pending = True

        if isinstance(state, DirectoryState):
            state = with_same_user_ids(state) if key in self._resources.stand_ins else state
            state = await self._with_installed_file(ctx, state)
        elif state.objects is not None and not state.terminating:
            self._first_states.setdefault(key, state)
        return _after_manual_steps(state)

    async def _with_installed_file(self, ctx: ReconcileContext, state: DirectoryState) -> DirectoryState:
        """Assume that a missing domain file gets installed, so that the roles which wait for it are listed too."""
        directory = state.external
        if directory is None or directory.lookup != UserLookup(IGNORED) or not state.served.spec.groups:
            return state
        if state.stores_config or state.terminating or not state.served.status.domain_id:
            return state

        self._cloud.installed_files.add(directory.domain)
        return await with_directory_roles(ctx, replace(state, external=replace(directory, lookup=UserLookup("Found"))))


def is_pending(state: AnyState) -> bool:
    """Whether the backend waits for a probe or a fetch, which ends without anyone's action."""
    if state.terminating:
        return False

    if isinstance(state, DirectoryState):
        awaits_probe = state.directory == PENDING
    else:
        awaits_probe = any(check.result is Result.PENDING for check in state.provider)

    awaits_input = isinstance(state.desired, Fault) and state.desired.pending
    return awaits_probe or awaits_input or bool(state.held_for(*causes.PENDING))


def _after_manual_steps(state: AnyState) -> AnyState:
    """Assume that the cloud's owner has installed or removed the files, so that the later writes are listed too."""
    if isinstance(state, FederationState):
        state = replace(state, web_server_fault="")
    elif state.terminating and state.external:
        state = replace(state, external=replace(state.external, lookup=UserLookup(IGNORED)))

    return replace(state, deletion_age=CREATE_GRACE_SECONDS) if state.terminating else state
