"""The `moorage wait` command."""

from __future__ import annotations

from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

import click

from moorage.app.cluster import condition_named, kind_named, moorage_kinds, with_client
from moorage.app.selection import Named, Selection, namespace_hint
from moorage.app.status import explanation, state_of, unmet_probes, with_rollout_condition
from moorage.cli.options import (
    Output,
    output_option,
    positive_seconds,
)
from moorage.cli.output import print_json, print_note
from moorage.cli.selection import resource_arguments
from moorage.core import conditions
from moorage.core.edits import HeldChange, held_change_of, is_forced
from moorage.core.errors import InputError, RefusedError
from moorage.core.health import health_of
from moorage.core.meta import JsonObject, status_of
from moorage.core.pending_edits import without_notice
from moorage.core.printable import printable

if TYPE_CHECKING:
    from moorage.kube.client import Client

_LOOK_AHEAD_SECONDS: Final = 2.0
"""A shorter wait reports its resources in order."""
_HOLD_SECONDS: Final = 5.0
"""The operator gets this long to notice a fix that leaves the generation unchanged, such as an edited Secret."""


@click.command("wait")
@resource_arguments()
@click.option("--for", "condition", help="Wait only for this condition to be True, whatever the health.")
@click.option("--timeout", default="5m", help="How long to wait, such as 90s or 5m.")
@output_option
def command(selection: Selection, condition: str | None, timeout: str, output: Output) -> None:
    """Wait until a resource is Ready and not failing.

    With -f, waits for every Moorage resource in the manifests that has the condition. A Deployment is Ready once its
    rollout has finished. Reconnects if the server restarts. Fails early if an edit or an adoption is held back until
    you revert or force it.

    Example:  moorage wait KeystoneIdentityBackend planetexpress -n openstack --timeout 5m
    """
    seconds = positive_seconds("--timeout", timeout)
    awaited = _awaited(selection.kind, condition or "Ready")

    async def follow(client: Client, where: str) -> list[JsonObject]:
        waits = []
        for named in await selection.resolve(client, where, kinds=awaited):
            type_ = awaited[named.resource.kind]
            progress = Progress(f"{type_} did not become True within {timeout}", quiet=output is Output.json)
            waits.append(_Wait(named, type_, progress, needs_health=condition is None))

        await _follow_all(client, waits, seconds, timeout)
        return [state_of(wait.progress.last).to_wire() for wait in waits if wait.progress.last]

    states = with_client(selection.target, follow)
    if output is Output.json:
        print_json(states if selection.manifests else states[0])


def _awaited(kind: str, condition: str) -> dict[str, str]:
    """Map each kind to wait for to its spelling of the condition, or raise InputError."""
    if kind.lower() in ("deploy", "deployment", "deployments") and condition.lower() == "ready":
        return {"Deployment": "Ready"}
    found = {}
    for candidate in map(kind_named, [kind] if kind else moorage_kinds()):
        try:
            found[candidate.kind] = condition_named(candidate, condition)
        except InputError:
            if kind:
                raise
    if not found:
        raise InputError(f"--for {condition}", "no kind has this condition", "`moorage tree` lists the conditions")
    return found


@dataclass
class Progress:
    """The latest progress line and object. With `quiet`, nothing is printed."""

    message: str
    quiet: bool = False
    last: JsonObject | None = None
    has_shown_notice: bool = False

    def report(self, line: str) -> None:
        """Print a line unless it repeats the previous one. The notice of a pending edit is printed once."""
        if line == self.message:
            return

        self.message = line
        brief = without_notice(line)
        if not self.quiet:
            click.echo(printable(brief if self.has_shown_notice else line))
        self.has_shown_notice |= brief != line


@dataclass(frozen=True)
class _Wait:
    named: Named
    condition: str
    progress: Progress
    needs_health: bool


async def _follow_all(client: Client, waits: list[_Wait], seconds: float, timeout: str) -> None:
    """Confirm the resources in order, since one may affect the next. Meanwhile, report on the later ones."""
    import asyncio

    async def look_ahead(wait: _Wait) -> None:
        await asyncio.sleep(_LOOK_AHEAD_SECONDS)
        await _follow(client, wait)

    deadline = asyncio.get_running_loop().time() + seconds
    try:
        async with asyncio.TaskGroup() as group:
            previews = [group.create_task(look_ahead(wait)) for wait in waits]
            for wait, preview in zip(waits, previews, strict=True):
                preview.cancel()
                try:
                    async with asyncio.timeout_at(deadline):
                        await _follow(client, wait)
                except TimeoutError:
                    raise _timed_out(wait, timeout) from None
    except ExceptionGroup as errors:
        raise errors.exceptions[0] from None


def _timed_out(wait: _Wait, timeout: str) -> RefusedError:
    fix = "`moorage status` and `moorage tree` show more"
    if wait.progress.last and (health := health_of(wait.progress.last)).is_failing:
        fix = f"Run `{health.next_command}`"
    message = wait.progress.message.removeprefix(f"{wait.named.key}: ").rstrip("?")
    return RefusedError(f"gave up after {timeout}: {wait.named}", message, fix)


async def _follow(client: Client, wait: _Wait) -> None:
    """Return once the condition holds. Raise RefusedError if that needs a user's decision."""
    import asyncio

    held = None
    try:
        async with asyncio.timeout(None) as grace:
            async for obj in _unmet_states(client, wait):
                held = _hold_for_user(obj) if obj and wait.condition == "Ready" else None
                expiry = grace.when() or asyncio.get_running_loop().time() + _HOLD_SECONDS
                grace.reschedule(expiry if held else None)
    except TimeoutError:
        if held is None:
            raise
        raise RefusedError(f"a change is held back: {wait.named}", held.message) from None


def _hold_for_user(obj: JsonObject) -> HeldChange | None:
    """Other holds can end by themselves, as when a directory recovers or a Secret appears."""
    held = held_change_of(obj)
    if held is None or not _current(obj):
        return None

    from moorage.keystone.backend.holds.causes import ADOPTION_DIFFERS, EDITS

    forced = is_forced(obj["metadata"].get("annotations"), held.revision, accepts_true=True)
    return held if held.cause in (*EDITS, ADOPTION_DIFFERS) and not forced else None


async def _unmet_states(client: Client, wait: _Wait) -> AsyncIterator[JsonObject | None]:
    """Report each state of the resource, and yield it unless it ends the wait."""
    from moorage.app.waiting import until

    resource, key = wait.named
    condition = wait.condition
    progress = wait.progress

    def lost(error: Exception) -> None:
        progress.report(f"{key}: reconnecting: {getattr(error, 'why', '') or error}")

    async for stored in until(client, resource, key, lost):
        progress.last = obj = with_rollout_condition(stored) if stored and resource.kind == "Deployment" else stored
        progress.report(f"{key}: does not exist" if obj is None else _line(obj, condition))
        # The object may still be created here, so one in another namespace must not end the wait.
        if obj is None and (hint := await namespace_hint(client, Named(resource, key))):
            print_note(hint)
        if obj is None or not _holds(obj, condition) or (wait.needs_health and health_of(obj).blocks_success):
            yield obj
        else:
            return


def _current(obj: JsonObject) -> bool:
    return int(status_of(obj).get("observedGeneration", 0)) >= int(obj["metadata"].get("generation", 0))


def _holds(obj: JsonObject, condition: str) -> bool:
    found = conditions.find(conditions.from_wire(status_of(obj).get("conditions")), condition)
    generation = int(obj["metadata"].get("generation", 0))
    return found is not None and found.is_true and not found.predates(generation) and _current(obj)


def _line(obj: JsonObject, condition: str) -> str:
    state = state_of(obj)
    if _holds(obj, condition):
        health = state.health
        doubts = [f"its health is {health.verdict} ({health.reason}): {health.message}"] if health.has_cause else []
        doubts += [
            f"{item.type}={item.status} ({item.reason}): {item.message}"
            for item in unmet_probes(state)
            if item.reason != health.reason
        ]
        return f"{state.namespace}/{state.name}: {condition}" + (f", but {'; '.join(doubts)}" if doubts else "")

    # A ready resource can only lack an informational condition, which has its own cause.
    awaited = conditions.find(conditions.from_wire(list(state.conditions)), condition) if state.ready else None
    reason, message = (awaited.reason, awaited.message) if awaited else explanation(state)
    return f"{state.namespace}/{state.name}: waiting for {condition}: {reason}: {message}"
