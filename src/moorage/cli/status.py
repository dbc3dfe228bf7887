"""The `moorage status` command."""

from collections.abc import Awaitable, Callable, Iterator
from contextlib import aclosing
from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import moorage_kinds, moorage_resource_named, with_client
from moorage.app.connection.selection import Selection, read
from moorage.app.resources.status import State, explanation, idle_since, nothing_declared, state_of, states
from moorage.cli.options import (
    all_namespaces_option,
)
from moorage.cli.output import age, print_json, print_remaining_access, print_stderr, print_warning, print_wrapped_table
from moorage.cli.selection import resource_arguments
from moorage.console.pipes import output_is_closed
from moorage.core.errors import TransportError
from moorage.core.pause import PAUSED

if TYPE_CHECKING:
    from moorage.kube.client import Client


@click.command("status")
@resource_arguments(required=False)
@click.option(
    "--watch", "-w", is_flag=True, help="Print again whenever something changes. Reconnects if the server restarts."
)
@click.option("--output", "-o", type=click.Choice(["text", "json", "yaml"]), default="text", help="Output format.")
@all_namespaces_option
def command(selection: Selection, watch: bool, output: str) -> None:
    """Show whether each resource is ready and, if not, why.

    Shows the whole namespace, unless you give a kind, one resource or manifests. In one-machine mode, it shows all
    namespaces unless you give -n. Exits with status 1 if a resource is not ready, if its health is Failing, or if the
    machine's disk is full. Unknown health fails nothing.

    Example:  moorage status -A
    """
    from moorage.app.machine.lookup import machine_of

    if selection.target.everywhere and (selection.name is not None or selection.manifests):
        raise click.UsageError("-A shows whole kinds, so give no name and no -f")
    kind = moorage_resource_named(selection.kind).kind if selection.kind else ""

    target = selection.target
    is_whole_machine = not target.namespace and machine_of(target.kubeconfig, target.context) is not None

    async def show(client: Client, where: str) -> list[State]:
        named = []
        if selection.name is not None or selection.manifests:
            named = await selection.resolve(client, where, kinds=moorage_kinds(), search=True)
            namespaces = {item.key.namespace for item in named}
            where = namespaces.pop() if len(namespaces) == 1 else ""
        elif is_whole_machine:
            where = ""

        async def current() -> list[State]:
            if named:
                return [state_of(await read(client, item)) for item in named]
            return [state for state in await states(client, where) if kind in ("", state.kind)]

        found = await current()
        nothing = f"no {kind} is declared here" if kind else "" if found else await nothing_declared(client, where)
        _print(found, output, nothing)
        if found and (since := await idle_since(client)):
            stale = f"the operator in moorage-system last renewed its Lease {age(since)} ago"
            click.echo(f"warning: {stale}, so these statuses may be out of date; check its pods", err=True)
        if watch and not output_is_closed():
            print_remaining_access(state.remaining_access for state in found)
            return await _watch(client, where, current, found, output)
        return found

    async def look(client: Client, where: str) -> tuple[list[State], str]:
        return await show(client, where), await _full_disk(client)

    found, full = with_client(selection.target, look)
    if full:
        click.echo(f"warning: {full}", err=True)
    print_remaining_access(state.remaining_access for state in found)
    raise click.exceptions.Exit(0 if not full and all(state.succeeds for state in found) else 1)


async def _watch(
    client: Client, namespace: str, current: Callable[[], Awaitable[list[State]]], shown: list[State], output: str
) -> list[State]:
    """Print each change for as long as the output is read, and return the last states."""
    from moorage.app.wait.watch import changes, retrying

    connected = True

    def lost(error: Exception) -> None:
        nonlocal connected
        if connected:
            click.echo(f"warning: reconnecting: {error}", err=True)
        connected = False

    async with aclosing(changes(client, namespace, lost)) as updates:
        async for _ in updates:
            fresh = await retrying(current, lost)
            if not connected:
                click.echo("reconnected", err=True)
            connected = True
            if fresh != shown:
                shown = fresh
                _print(shown, output)
                print_remaining_access(state.remaining_access for state in shown)
            if output_is_closed():
                break

    return shown


async def _full_disk(client: Client) -> str:
    """Return the embedded API server's full-disk message, or ""."""
    from moorage.kube.errors import ApiError

    try:
        await client.raw("GET", "/readyz/disk")
    except TransportError as error:
        return error.message if isinstance(error, ApiError) and error.reason == "InsufficientStorage" else ""
    return ""


def _print(found: list[State], output: str, nothing: str = "") -> None:
    if output == "yaml":
        from moorage.core.yamlwrite import dump_all

        click.echo("---\n" + dump_all(state.to_wire() for state in found), nl=False)
        return
    if output == "json":
        print_json([state.to_wire() for state in found])
        return
    if not found:
        click.echo(nothing or "nothing is declared here any more")
        return

    header = ("KIND", "NAMESPACE", "NAME", "READY", "HEALTH", "SINCE", "REASON", "MESSAGE")
    print_wrapped_table(header, [_row(state) for state in found], [_colour(state) for state in found])

    for state in found:
        _print_other_findings(state)
    for step in dict.fromkeys(step for state in found for step in _next_steps(state)):
        print_stderr(f"next: {step}")


def _print_other_findings(state: State) -> None:
    _, shown = explanation(state)
    for finding in state.findings:
        if finding["message"] != shown:
            print_warning(f"{state.kind} {state.namespace}/{state.name}: {finding['id']}: {finding['message']}")


def _next_steps(state: State) -> Iterator[str]:
    if state.health.is_failing:
        yield state.health.next_command

    for finding in state.findings:
        yield f"{finding['id']}: {finding['fix']}"

    for step in state.advice():
        yield step[0].lower() + step[1:]


def _row(state: State) -> tuple[str, ...]:
    reason, message = explanation(state)
    if state.next_expiry and state.reason != PAUSED:
        message += f"; the next role expires at {state.next_expiry}"

    # The Ready condition of a CinderBackend covers only its configuration, unlike that of other kinds with pods.
    has_failed_service = state.volume_service is not None and state.health.is_failing
    ready = "yes" if state.ready and not has_failed_service else "no"
    return state.kind, state.namespace, state.name, ready, state.health.verdict.value, age(state.since), reason, message


def _colour(state: State) -> str:
    if not state.succeeds:
        return "red"

    reason, _ = explanation(state)
    return "green" if reason == state.reason else "yellow"
