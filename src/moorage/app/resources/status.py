"""Summarize each resource's readiness and health, with their causes."""

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING

import click

from moorage.app.connection.kind_names import KIND_NAMES
from moorage.core import conditions
from moorage.core.edits import CHANGE_HELD_BACK, HeldChange, held_change_of
from moorage.core.errors import InputError, RefusedError, TransportError
from moorage.core.health import Health, health_of
from moorage.core.meta import JsonObject, Key, key_of, status_of
from moorage.core.pause import PAUSED
from moorage.core.pending_edits import pending_notice, without_notice

if TYPE_CHECKING:
    from moorage.kube.client import Client


@dataclass(frozen=True, slots=True)
class State:
    kind: str
    namespace: str
    name: str
    ready: bool
    reason: str
    message: str
    since: str
    conditions: tuple[JsonObject, ...]
    volume_service: JsonObject | None = None
    health: Health = Health()  # noqa: RUF009  frozen
    held: HeldChange | None = None
    findings: tuple[JsonObject, ...] = ()
    remaining_access: str = ""
    """Says that a held edit's removal of access is not in effect. Commands print it last."""
    applied_removals: str = ""
    """Says that the removals are in effect, although the rest of the edit is held."""
    next_expiry: str = ""

    @property
    def succeeds(self) -> bool:
        """Whether the declared settings are in effect, and are not known to fail."""
        return self.ready and not self.health.is_failing

    def advice(self, options: str = "") -> list[str]:
        """Return the next steps for a held change. `options` tell a command where the resource is."""
        command = f"moorage force-rollout {self.kind} {self.name} {options or f'-n {self.namespace}'}"
        steps = self.held.advice(f"run `{command}`") if self.held else []
        return [self.applied_removals, *steps] if self.applied_removals else steps

    def to_wire(self) -> JsonObject:
        return {
            "kind": self.kind,
            "namespace": self.namespace,
            "name": self.name,
            "ready": self.ready,
            "reason": self.reason,
            "message": self.message,
            "since": self.since,
            "conditions": list(self.conditions),
            "health": self.health.to_wire(),
            **({"heldChange": self.held.to_wire()} if self.held else {}),
            **({"remainingAccess": self.remaining_access} if self.remaining_access else {}),
            **({"nextExpiry": self.next_expiry} if self.next_expiry else {}),
            **({"volumeService": self.volume_service} if self.volume_service else {}),
            **({"findings": list(self.findings)} if self.findings else {}),
        }


WAITING_FOR_KEYSTONE = "WaitingForKeystoneAPI"
_PROBES = {"DirectoryReachable": "the directory's health check fails", "ServiceUp": "the volume service is not up"}
"""Conditions that show whether a backend works. They do not affect its readiness."""
_INFORMATIONAL = {"Ready", "ExtraConfigHealthy", *_PROBES}
_LEASE_TIMEOUT = timedelta(minutes=2)
"""Long enough for a failover and for clock differences."""


def state_of(obj: JsonObject) -> State:
    """Summarize an object. The reason and message are those of the first failing condition."""
    status = status_of(obj)
    found = conditions.from_wire(status.get("conditions"))
    ready = conditions.find(found, "Ready")
    held = held_change_of(obj)
    current = status.get("observedGeneration", 0) >= obj["metadata"].get("generation", 0)
    is_ready = bool(ready and ready.is_true and current)

    causes = [item for item in found if not item.is_true and item.type not in _INFORMATIONAL]
    if ready and ready.reason == PAUSED:  # the other conditions date from before the pause
        causes = []
    named = conditions.first_cause(ready, causes) if ready else None
    cause = ready if is_ready or not causes else named or causes[0]

    if obj["metadata"].get("deletionTimestamp"):
        reason = "Deleting"
        message = "the deletion has not been reconciled yet"
        if ready and (not ready.is_true or ready.reason == conditions.DELETION_BLOCKED):
            message = ready.message
    elif cause is None:
        reason = "NotReconciled"
        message = "no controller has reconciled it yet; is `moorage up` or `moorage run` running?"
    elif ready and ready.is_true and not current:
        reason = "Reconciling"
        message = "the latest change has not been reconciled yet"
    elif held and cause is ready and cause.reason == CHANGE_HELD_BACK:  # without Ready's advice
        reason = cause.reason
        message = held.message + pending_notice(ready)
    else:
        reason = cause.reason
        message = without_notice(cause.message) + pending_notice(ready)

    key = key_of(obj)
    since = cause.last_transition_time if cause else obj["metadata"].get("creationTimestamp", "")
    stored = tuple(status.get("conditions") or ())
    service = status.get("volumeService")
    return State(
        obj["kind"],
        key.namespace,
        key.name,
        is_ready,
        reason,
        message,
        since,
        stored,
        service,
        health_of(obj),
        held,
        tuple(status.get("findings") or ()),
        *(_removals(obj) if held and obj["kind"] == "KeystoneIdentityBackend" else ("", "")),
        status.get("nextExpiry", ""),
    )


def _removals(obj: JsonObject) -> tuple[str, str]:
    """Describe a held backend's waiting and applied removals. Only this loads the models, which are slow to import."""
    from pydantic import ValidationError

    from moorage.keystone.backend.rollout.remaining_access import applied_removals, remaining_access
    from moorage.keystone.types.backend import KIND

    try:
        backend = KIND.parse(obj)
    except ValidationError:  # stored under another schema
        return "", ""
    return remaining_access(backend), applied_removals(backend)


def with_rollout_condition(deployment: JsonObject) -> JsonObject:
    """Give a Deployment one condition, Ready, which is True once only updated and available pods are left."""
    status = status_of(deployment)
    desired = deployment["spec"].get("replicas", 1)
    updated, available, total = (status.get(name, 0) for name in ("updatedReplicas", "availableReplicas", "replicas"))
    done = updated == available == total == desired
    ready = {
        "type": "Ready",
        "status": str(done),
        "reason": "RolledOut" if done else "RollingOut",
        "message": f"{updated} of {desired} pods updated, {available} of {total} available",
        "lastTransitionTime": deployment["metadata"]["creationTimestamp"],
    }
    return {**deployment, "status": {**status, "conditions": [ready]}}


def explanation(state: State) -> tuple[str, str]:
    """Return the reason and message to show: why the resource is not ready, and why it is not known to work."""
    health = state.health
    if state.ready and health.has_cause:
        return health.reason, health.message

    notable = [finding for finding in state.findings if finding["severity"] != "stale"]
    if state.ready and notable:
        return notable[0]["id"].title().replace("-", ""), notable[0]["message"]

    reason, message = _from_conditions(state)
    if health.is_failing and health.message not in message:
        cause = health.message if health.reason == reason else f"{health.reason}: {health.message}"
        return reason, f"{cause}; {message}"
    return reason, message


def _from_conditions(state: State) -> tuple[str, str]:
    """Derive the reason and message to show from a resource's conditions.

    They include a failed probe, or the figures of a healthy volume service.
    """
    probe = next((item for item in state.conditions if item["type"] in _PROBES), None)
    if probe is None or probe["reason"] == "NotProjected":
        return state.reason, state.message
    detail = probe.get("message", "")
    if state.ready and probe["reason"] == "ListTruncated":
        return probe["reason"], detail
    if probe["status"] != "False":
        if state.ready and state.volume_service:
            return state.reason, "; ".join(filter(None, (_figures(state.volume_service), detail))) or state.message
        return state.reason, state.message
    if state.ready:
        return probe["reason"], f"{_PROBES[probe['type']]}: {detail}"

    may_be_starting = state.reason == WAITING_FOR_KEYSTONE and probe["reason"] == "AddressUnreachable"
    if may_be_starting or detail in state.message:
        return state.reason, state.message
    return state.reason, f"{state.message}; {_PROBES[probe['type']]}: {detail}"


def unmet_probes(state: State) -> list[conditions.Condition]:
    """The conditions that do not affect readiness and are not True, unless there is nothing to probe yet."""
    found = conditions.from_wire(list(state.conditions))
    informational = _INFORMATIONAL - {"Ready"}
    return [item for item in found if item.type in informational and not item.is_true and item.reason != "NotProjected"]


def _figures(service: JsonObject) -> str:
    parts = []
    if (age := service.get("heartbeatAgeSeconds")) is not None:
        parts.append(f"heartbeat over {age} s ago" if age else "heartbeat within 30 s")  # the status rounds down
    if (volumes := service.get("volumes")) is not None:
        parts.append(f"{volumes} volume{'' if volumes == 1 else 's'}")
    if "freeGiB" in service and "totalGiB" in service:
        parts.append(f"{service['freeGiB']} of {service['totalGiB']} GiB free")
    return ", ".join(parts)


async def states(client: Client, namespace: str) -> list[State]:
    """Summarize all Moorage resources, skipping kinds without a CRD or permission.

    Raises:
        Forbidden: nothing was found and at least one kind may not be listed.
    """
    from moorage.kube.errors import Forbidden, NotFound

    found: list[State] = []
    hidden: dict[str, Forbidden] = {}
    for resource in KIND_NAMES:
        try:
            listing = await client.list(resource, namespace)
        except NotFound:
            continue
        except Forbidden as error:
            hidden[resource.kind] = error
            continue
        found += [state_of(item) for item in listing.items]
    if hidden and not found:
        raise next(iter(hidden.values()))
    if hidden:
        click.echo(f"warning: not shown, since you may not list them: {', '.join(hidden)}", err=True)
    return found


async def nothing_declared(client: Client, namespace: str) -> str:
    """Return a hint for an empty namespace, or raise InputError if it does not exist."""
    from moorage.kube.errors import Forbidden, NotFound
    from moorage.kube.resources import NAMESPACES

    hint = "apply a Keystone and a KeystoneIdentityBackend"
    try:
        if namespace:
            await client.get(NAMESPACES, Key("", namespace))
        others = await states(client, "")
    except NotFound as error:
        raise InputError(
            f"namespace {namespace}", "does not exist", "`moorage status -A` shows all namespaces"
        ) from error
    except Forbidden:
        others = []
    if others:
        hint = f"other namespaces have {len(others)}: -A shows all"
    return f"nothing is declared {f'in namespace {namespace}' if namespace else 'here'}; {hint}"


async def idle_since(client: Client) -> str:
    """Return when the operator last renewed its Lease, if that was long ago. Otherwise, or if unknown, return ""."""
    from moorage.kube.resources import LEASES

    try:
        renewed = (await client.get(LEASES, Key("moorage-system", "moorage")))["spec"]["renewTime"]
    except TransportError, KeyError:  # one-machine mode has no Lease, and most users may not read it
        return ""
    return str(renewed) if datetime.now(UTC) - datetime.fromisoformat(renewed) > _LEASE_TIMEOUT else ""


def held_change(obj: JsonObject) -> HeldChange:
    """Return the change that is held back now and can be forced, or raise RefusedError."""
    subject = f"{obj['kind']} {key_of(obj)}"
    status = status_of(obj)
    if status.get("observedGeneration", 0) < obj["metadata"].get("generation", 0):
        raise RefusedError(subject, "its latest change has not been reconciled yet", "Try again in a moment")

    held = held_change_of(obj)
    if held is None:
        raise RefusedError(subject, "no change is held back", "Apply the change first, and read its outcome")
    if not held.revision:
        why = f"this change cannot be forced: {held.message}"
        raise RefusedError(subject, why, "Fix the cause, or revert the edit")
    return held
