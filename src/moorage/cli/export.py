"""The `moorage export` command."""

from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING

import click

from moorage.app.export.reasons import Reason
from moorage.cli.manifest_input import all_paths, filename_option, optional_paths_argument
from moorage.cli.options import Output, document_option, output_option
from moorage.cli.output import print_json, print_stderr
from moorage.core.printable import printable

if TYPE_CHECKING:
    from moorage.app.export.run import ExportSummary
    from moorage.core.meta import JsonObject

LAYOUTS = ("plain", "kolla-ansible", "openstack-ansible", "openstack-helm", "rhoso", "kolla-native")
"""Repeated here, so that `--help` imports no layout."""


@click.command("export")
@optional_paths_argument
@filename_option
@click.option("--out", type=click.Path(path_type=Path), required=True, help="Directory to write to.")
@click.option(
    "--layout", type=click.Choice(LAYOUTS), default="plain", show_default=True, help="The tool that deploys the cloud."
)
@document_option
@click.option(
    "--current",
    type=click.Path(path_type=Path),
    multiple=True,
    help="A file or folder of the deployment's current configuration, to check for conflicts. Repeatable.",
)
@click.option("--new-cloud", is_flag=True, help="Export without --current, for a cloud that has no backends yet.")
@click.option(
    "--accept",
    type=click.Choice([reason.value for reason in Reason]),
    multiple=True,
    metavar="REASON",
    help="Write the files despite conflicts with this reason. Repeatable.",
)
@output_option
def command(
    paths: tuple[str, ...],
    filenames: tuple[str, ...],
    out: Path,
    layout: str,
    document: tuple[str, ...],
    output: Output,
    current: tuple[Path, ...],
    new_cloud: bool,
    accept: tuple[str, ...],
) -> None:
    """Write the files that attach backends to an existing cloud.

    Needs no server. PATHS hold CinderBackends, or an ExternalKeystone with its LDAP, OIDC and SAML backends, and the
    Secrets that the backends name. Prints what to do with each file. The files are compared with --current first.

    Identity backends also give Horizon's login settings. For a Keystone that Moorage deploys, these are the only
    output.

    Passwords and keys go only into OUT/secrets. If anything is refused or in conflict, nothing is written and the exit
    status is 1. Files of an earlier export that are no longer needed are deleted, unless they were edited.

    The layout kolla-native instead writes everything straight into kolla-ansible's configuration folder OUT, and
    overwrites none of your files.

    Example:  moorage export cloud --out /tmp/exported --layout kolla-ansible --current /etc/kolla
    """
    from moorage.app.export.run import export_files

    result = export_files(
        all_paths(filenames, paths), out, layout, document, current=current, accepted=accept, is_new_cloud=new_cloud
    )
    problems = [
        *map(str, result.notes),
        *(f"{item.kind} {item.namespace}/{item.name}: warning: {item.message}" for item in result.warnings),
        *(f"{item.kind} {item.key}: refused: {item.why}" for item in result.refused),
        *(f"{item.source}: conflict {item.reason}: {item.message}" for item in result.conflicts),
    ]
    for line in problems:
        print_stderr(line)
    if output is Output.json:
        print_json({"out": str(out), "layout": layout, **_to_wire(result)})
    elif result.refused:
        click.echo("Nothing was written.", err=True)
    elif not result.written:
        click.echo("Nothing was written. Resolve each conflict, or add --accept REASON.", err=True)
    else:
        _print_instructions(out, result)
    raise click.exceptions.Exit(0 if result.written else 1)


def _print_instructions(out: Path, result: ExportSummary) -> None:
    for file in result.files:
        click.echo(f"{printable(str(out / file.path))}\n  {printable(file.instruction)}")
    click.echo("\nSteps:" if result.steps else "The configuration already matches the manifests.")
    for number, step in enumerate(result.steps, 1):
        click.echo(f"  {number}. {printable(step.instruction)}")


def _to_wire(result: ExportSummary) -> JsonObject:
    return {
        "files": [{"path": file.path, "secret": file.secret, "instruction": file.instruction} for file in result.files],
        "steps": [step.instruction for step in result.steps],
        "refused": [{"kind": item.kind, **item.key._asdict(), "why": item.why} for item in result.refused],
        "conflicts": [asdict(conflict) for conflict in result.conflicts],
        "notes": [note._asdict() for note in result.notes],
        "warnings": [finding._asdict() for finding in result.warnings],
    }
