"""The `moorage force-rollout` command."""

from pathlib import Path
from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import with_client
from moorage.app.connection.selection import Selection, read
from moorage.app.resources.status import state_of
from moorage.cli.output import print_remaining_access
from moorage.cli.selection import resource_arguments
from moorage.cli.state import check_state_options, state_option
from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.errors import RefusedError
from moorage.core.meta import JsonObject
from moorage.core.printable import printable
from moorage.core.spent_force import force_annotations

if TYPE_CHECKING:
    from moorage.kube.client import Client

_KINDS = (
    "KeystoneIdentityBackend",
    "Keystone",
    "KeystoneProject",
    "Cinder",
    "CinderBackend",
    "CinderBackupBackend",
    "PocketIDInstance",
    "DelegatableService",
)


@click.command("force-rollout")
@resource_arguments()
@click.option("--revision", help="Refuse unless the held change has this revision.")
@click.option("--dry-run", is_flag=True, help="Show the held change, and force nothing.")
@state_option
def command(selection: Selection, revision: str | None, dry_run: bool, state: Path | None) -> None:
    """Roll out a change that is held back.

    Prints the change that is held now, and forces only that one. It may lock users out or give them new IDs, so read
    it first with --dry-run. Exits with status 1 if no change is held back. With --state, the next apply rolls it out.

    Example:  moorage force-rollout KeystoneIdentityBackend/corp -n openstack --dry-run
    """
    from moorage.app.resources.status import held_change
    from moorage.app.resources.triggers import annotate

    remaining: list[str] = []
    outcome = "would be forced" if dry_run else "forced"

    def held_revision(obj: JsonObject) -> str:
        held = held_change(obj)
        remaining.append(state_of(obj).remaining_access)
        click.echo(printable(f"held back: {held.message}"))
        if revision not in (None, held.revision):
            why = f"the held change has revision {held.revision}"
            raise RefusedError(f"--revision {revision}", why, "Read the change, then give its revision")
        return held.revision

    async def work(client: Client, where: str) -> None:
        named = await selection.one(client, where, kinds=_KINDS)
        obj = await read(client, named)
        forced = held_revision(obj)
        if not dry_run:
            await annotate(client, named, obj, force_annotations(obj, forced))
        click.echo(f"{named.label}: revision {forced} {outcome}")

    def annotations(obj: JsonObject) -> dict[str, str]:
        forced = held_revision(obj)
        return {} if dry_run else {FORCE_ROLLOUT: forced}

    check_state_options()
    if state is None:
        with_client(selection.target, work)
    else:
        from moorage.app.state.requests import request_in_state

        request_in_state(state, selection, annotations)
        click.echo(f"{selection.name}: {outcome} at the next `moorage apply`")

    if dry_run:
        print_remaining_access(remaining)
