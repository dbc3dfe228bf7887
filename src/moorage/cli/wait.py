"""The `moorage wait` command."""

import re
from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import condition_named, kind_named, moorage_kinds, with_client
from moorage.app.connection.selection import Named, Selection
from moorage.app.resources.status import state_of
from moorage.cli.options import (
    Output,
    output_option,
    positive_seconds,
)
from moorage.cli.output import print_json, print_warning
from moorage.cli.selection import resource_arguments
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject

if TYPE_CHECKING:
    from moorage.kube.client import Client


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

    If a resource uses Secrets, the command first annotates it, and waits for a status that has seen their values.

    Example:  moorage wait KeystoneIdentityBackend planetexpress -n openstack --timeout 5m
    """
    from moorage.cli.wait_loop import Progress, Wait, follow_all

    seconds = positive_seconds("--timeout", timeout)
    awaited = _awaited(selection.kind, _condition_type(condition or "Ready"))

    async def follow(client: Client, where: str) -> list[JsonObject]:
        waits = []
        for named in await selection.resolve(client, where, kinds=awaited):
            type_ = awaited[named.resource.kind]
            progress = Progress(f"{type_} did not become True within {timeout}", quiet=output is Output.json)
            waits.append(Wait(named, type_, progress, needs_health=condition is None))

        await _refresh_statuses(client, [wait.named for wait in waits if wait.named.resource.kind in moorage_kinds()])
        await follow_all(client, waits, seconds, timeout)
        return [state_of(wait.progress.last).to_wire() for wait in waits if wait.progress.last]

    states = with_client(selection.target, follow)
    if output is Output.json:
        print_json(states if selection.manifests else states[0])


async def _refresh_statuses(client: Client, resources: list[Named]) -> None:
    """A user who may only read cannot ask for a fresh status. Their wait still works, and says what it cannot know."""
    from moorage.app.wait.applied import refresh_status
    from moorage.kube.errors import Forbidden

    for named in resources:
        try:
            await refresh_status(client, named)
        except Forbidden:
            print_warning(f"you may not annotate {named}, so its status may predate a change of its Secrets")


def _condition_type(text: str) -> str:
    """Return the condition type in `Ready`, or in kubectl's `condition=Ready` or `condition=Ready=True`."""
    return re.sub(r"(?i)^condition=(\w+)(=true)?$", r"\1", text)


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
