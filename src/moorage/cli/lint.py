"""The `moorage lint` command."""

from typing import TYPE_CHECKING

import click

from moorage.cli import completers
from moorage.cli.manifest_input import all_paths, filename_option, optional_paths_argument
from moorage.cli.options import (
    Output,
    output_option,
)
from moorage.cli.output import check_summary, print_json, print_stderr
from moorage.core.errors import InputError
from moorage.core.printable import printable

if TYPE_CHECKING:
    from moorage.runtime.manifests.offline import Finding


@click.command("lint")
@optional_paths_argument
@filename_option
@click.option(
    "--old",
    multiple=True,
    help="Stored objects. A manifest with the same name is checked as an update. Lists changed roles and quotas.",
    shell_complete=completers.paths,
)
@click.option("--prune", is_flag=True, help="Warn about objects that are only in --old, which a sync would delete.")
@click.option(
    "--upgrade",
    is_flag=True,
    help="Also list the lines to write before you upgrade from the previous release.",
)
@click.option("--strict", is_flag=True, help="Treat warnings as errors.")
@output_option
def command(
    paths: tuple[str, ...],
    filenames: tuple[str, ...],
    old: tuple[str, ...],
    prune: bool,
    upgrade: bool,
    strict: bool,
    output: Output,
) -> None:
    """Validate manifests without a server.

    Applies the schema, defaults, CEL rules and admission rules, including conflicts between resources, and the API
    server's rules for Secrets and ConfigMaps. Warns about `${VAR}` placeholders and invisible spaces. Kustomize and
    Helm files and documents encrypted with SOPS are skipped with a note.

    Example:  moorage lint manifests/
    """
    from moorage.app.offline.lint import lint_files
    from moorage.runtime.manifests.offline import unreadable

    if prune and not old:
        raise click.UsageError("--prune needs the previous manifests; add --old")

    try:
        result = lint_files(all_paths(filenames, paths), old, prune=prune, upgrade=upgrade)
    except InputError as error:
        if output is Output.json:
            print_json(unreadable(str(error)), one_line=True)
        raise
    if output is Output.json:
        print_json(result.to_wire(strict=strict), one_line=True)
    else:
        for note in result.notes:
            print_stderr(str(note))
        for finding in result.findings:
            click.echo(printable(f"{_where(finding)}: {finding.severity}: {finding.message}"))
        for change in (*result.roles, *result.settings):
            click.echo(printable(str(change)))

        errors = sum(1 for finding in result.findings if finding.severity == "error")
        warnings = len(result.findings) - errors
        click.echo(check_summary(result.objects, errors, warnings))
        if not result.objects:
            click.echo("nothing was checked: there is no object of Moorage's kinds in the input", err=True)
    raise click.exceptions.Exit(0 if result.valid(strict=strict) and (result.objects or not strict) else 1)


def _where(finding: Finding) -> str:
    from moorage.runtime.manifests.lines import line_of

    if not finding.kind:  # a configuration file
        return finding.file

    name = finding.name if finding.kind == "Namespace" else f"{finding.namespace}/{finding.name}"
    line = line_of(finding.file, finding.document, finding.path)
    place = f"{finding.file}:{line}" if line else f"{finding.file}: document {finding.document}"
    return f"{place}: {finding.kind} {name}"
