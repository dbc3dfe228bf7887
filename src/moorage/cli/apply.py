"""The `moorage apply` command."""

from collections.abc import Container, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import Target, with_client
from moorage.cli.manifest_input import filename_option, optional_paths_argument, read_manifests
from moorage.cli.options import (
    namespace_option,
    target_options,
    timeout_option,
    wait_option,
    wait_seconds,
)
from moorage.cli.output import print_error, print_note, print_warning
from moorage.cli.state import StateOptions, change_cloud, current_option, prune_option, state_options
from moorage.core.errors import RefusedError
from moorage.core.printable import printable

if TYPE_CHECKING:
    from moorage.app.connection.selection import Named
    from moorage.kube.client import Client


class _Apply(click.Command):
    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Accept kubectl's spelling. An option with an optional value would take the path after `--dry-run`."""
        return super().parse_args(ctx, ["--dry-run" if word == "--dry-run=server" else word for word in args])


@click.command("apply", cls=_Apply)
@optional_paths_argument
@filename_option
@click.option("--dry-run", is_flag=True, help="Validate and show the outcome, but change nothing.")
@wait_option
@timeout_option
@namespace_option
@target_options
@state_options
@prune_option
@current_option
def command(
    paths: tuple[str, ...],
    filenames: tuple[str, ...],
    dry_run: bool,
    wait: bool,
    timeout: str,
    target: Target,
    options: StateOptions,
    prune: bool,
    current: tuple[Path, ...],
) -> None:
    """Create or update the objects in manifests.

    Validates all documents first, and writes nothing if one is invalid. Uses server-side apply with kubectl's field
    manager and overrides conflicts, so you can use it on objects that kubectl created.

    Subfolders are read, and hidden files are skipped. Two different definitions of one object under one path are
    refused. A later path overrides an earlier one, with a warning.

    With --wait, it waits until the Moorage resources in the manifests, and others that use a changed Secret, are Ready
    and not failing. A rejected change or a failed image build ends the wait with status 1. A dry run does not wait.

    With --state, it needs no cluster: it shows the plan for an existing Keystone, asks, applies it with the credentials
    of clouds.yaml, and exits with status 1 unless everything is rolled out.

    Example:  moorage apply --wait -f keystone.yaml
    """
    seconds = wait_seconds(timeout, wait=wait)
    found, skipped, _ = read_manifests((*filenames, *paths), target)
    if options.state:
        from moorage.app.state.declare import Request

        request = Request(
            found, target.namespace or "default", prune=prune, skipped=skipped, paths=(*filenames, *paths)
        )
        change_cloud(options, request, dry_run=dry_run, current=current)

    from moorage.app.resources.apply import InvalidManifestsError, apply_manifests
    from moorage.app.wait.applied import access_changes, prepare_wait
    from moorage.cli.wait_loop import follow_change

    async def warn_of_access_changes(client: Client, resources: Sequence[Named], earlier: Container[str]) -> None:
        for version, change in (await access_changes(client, resources)).items():
            if version not in earlier:
                print_warning(change)

    async def work(client: Client, where: str) -> None:
        applied = []
        async for done in apply_manifests(client, where, found, dry_run=dry_run, only_namespace=bool(target.namespace)):
            for warning in done.warnings:
                print_warning(f"{done.label}: {warning}")
            click.echo(printable(f"{done.label} {done.outcome}{' (dry run)' if dry_run else ''}"))
            applied.append(done)

        if not wait or dry_run:
            return
        if resources := await prepare_wait(client, applied):
            earlier = await access_changes(client, resources)
            try:
                await follow_change(client, resources, seconds, timeout)
            except RefusedError:  # a part of a held edit may have been rolled out
                await warn_of_access_changes(client, resources, earlier)
                raise
            await warn_of_access_changes(client, resources, earlier)
        else:
            print_note("nothing to wait for, because no Moorage resource uses these objects")

    try:
        with_client(target, work)
    except InvalidManifestsError as error:
        for problem in error.problems:
            print_error(printable(problem))
        raise
