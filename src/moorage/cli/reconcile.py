"""The `moorage reconcile` command."""

from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import moorage_kinds, with_client
from moorage.app.connection.selection import Selection
from moorage.cli.options import timeout_option, wait_option, wait_seconds
from moorage.cli.selection import resource_arguments
from moorage.cli.state import check_state_options, state_option
from moorage.core.health import PROBE_AT

if TYPE_CHECKING:
    from moorage.kube.client import Client


@click.command("reconcile")
@resource_arguments()
@wait_option
@timeout_option
@state_option
def command(selection: Selection, wait: bool, timeout: str, state: Path | None) -> None:
    """Reconcile a resource now.

    An identity backend also checks its directory or fetches its provider's metadata again, and a Pocket-ID client its
    metadata document. A password that was rejected is tried once more, which counts towards an account lockout.
    With --state, this happens at the next apply.

    Example:  moorage reconcile KeystoneIdentityBackend/planetexpress -n openstack
    """
    from moorage.app.resources.triggers import request_fresh_status, request_reconcile
    from moorage.cli.wait_loop import follow_change
    from moorage.console.bulk import bulk

    seconds = wait_seconds(timeout, wait=wait)
    if wait and state:
        raise click.UsageError("--wait cannot be combined with --state")

    async def work(client: Client, where: str) -> None:
        resources = await selection.resolve(client, where, kinds=moorage_kinds())
        with bulk("reconciles were not requested") as batch:
            for named in batch.each(resources):
                with batch.attempt():
                    await request_reconcile(client, named)
                    click.echo(f"{named.label}: reconcile requested")

        if wait:
            for named in resources:
                await request_fresh_status(client, named)
            await follow_change(client, resources, seconds, timeout)

    check_state_options()
    if state is None:
        with_client(selection.target, work)
    else:
        from moorage.app.state.requests import request_in_state

        request_in_state(state, selection, lambda _: {PROBE_AT: datetime.now(UTC).isoformat()})
        click.echo(f"{selection.name}: is checked again at the next `moorage apply`")
