"""The `moorage diff` command."""

import click

from moorage.app.connection.cluster import Target, with_client
from moorage.cli.manifest_input import all_paths, filename_option, optional_paths_argument, read_manifests
from moorage.cli.options import (
    Output,
    namespace_option,
    output_option,
    target_options,
)
from moorage.cli.output import print_error, print_json, print_note, print_stderr
from moorage.core.printable import printable


@click.command("diff")
@optional_paths_argument
@filename_option
@output_option
@namespace_option
@target_options
def command(paths: tuple[str, ...], filenames: tuple[str, ...], output: Output, target: Target) -> None:
    """Show what apply would change on a cluster or one machine.

    Use `diff` before `apply`, to compare manifests with the objects that Moorage has stored. Use `plan` to compare them
    with the domains, mappings and roles in an existing Keystone.

    Compares objects and rendered files using a server-side dry run. Secret values are shown as digests. Exits with
    status 1 if something would change, and 3 if the server refuses a document.

    Example:  moorage diff manifests/
    """
    from moorage.app.resources.diff import compare_manifests

    found = read_manifests(all_paths(filenames, paths), target, allow_empty=True).manifests
    lines, refused, warnings = with_client(target, lambda client, where: compare_manifests(client, where, found))

    for finding in warnings:
        print_stderr(f"{finding.kind} {finding.namespace}/{finding.name}: warning: {finding.message}")
    for why in refused:
        print_error(printable(why))
    if output is Output.json:
        warned = {"warnings": [finding._asdict() for finding in warnings]} if warnings else {}
        print_json({"changed": bool(lines), "diff": lines, "refused": refused} | warned)
    else:
        for line in lines:
            click.echo(printable(line))
        if not (lines or refused):
            print_note("no differences")
    raise click.exceptions.Exit(3 if refused else 1 if lines else 0)
