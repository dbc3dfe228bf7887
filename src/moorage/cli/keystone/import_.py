"""The `moorage keystone import` command."""

from pathlib import Path

import click

from moorage.cli import completers
from moorage.cli.output import print_stderr
from moorage.core.printable import printable


@click.command("import")
@click.argument(
    "files",
    nargs=-1,
    help="Domain files, folders or Secrets with them, mappings, or - for standard input.",
    shell_complete=completers.paths,
)
@click.option(
    "--current",
    type=click.Path(path_type=Path),
    multiple=True,
    help="A file or folder of the cloud's configuration. Apache's files complete an OIDC mapping. Without FILES, its"
    " domain files are imported. Repeatable.",
)
@click.option("--keystone", default="keystone", help="Name of the Keystone that the backends attach to.")
@click.option("--external", is_flag=True, help="That Keystone is an ExternalKeystone. Claim names are kept.")
@click.option("--namespace", "-n", default="openstack", help="Namespace of that Keystone.")
@click.option(
    "--out",
    default=".",
    type=click.Path(),
    metavar="FOLDER",
    help="Folder for the manifests, or - for standard output.",
)
@click.option("--domain", help="Name of the existing domain. Default: from the name of a domain file.")
@click.option("--name", help="Name of the backend. Default: from the domain or the file name.")
@click.option(
    "--type",
    "type_",
    type=click.Choice(["oidc", "saml"], case_sensitive=False),
    help="Protocol of a mapping. Default: detected from its claim names.",
)
@click.option("--issuer", help="OIDC issuer or SAML entity ID, for a mapping.")
@click.option("--client-id", help="OIDC client ID, for a mapping.")
@click.option(
    "--literal", is_flag=True, help="Import values that look like templates, such as {{ name }}, as they are."
)
def command(
    files: tuple[str, ...],
    keystone: str,
    external: bool,
    namespace: str,
    out: str,
    domain: str | None,
    name: str | None,
    type_: str | None,
    issuer: str | None,
    client_id: str | None,
    literal: bool,
    current: tuple[Path, ...],
) -> None:
    """Convert domain files and mappings into manifests.

    Writes a KeystoneIdentityBackend that adopts the existing domain to NAME.yaml, and its Secrets to NAME.secrets.yaml,
    with mode 0600. No file is overwritten. Exits with status 1 if a setting could not be carried over.

    Example:  moorage keystone import /etc/keystone/domains/keystone.corp.conf --out corp
    """
    from moorage.app.export.current.read import read_deployment
    from moorage.app.keystone.import_backends import ImportOptions, files_of, import_files, to_fill_in
    from moorage.app.offline.new_files import create_files
    from moorage.keystone.importing.federation import Provider

    provider = Provider(type_, issuer, client_id)
    options = ImportOptions(keystone, namespace, name, domain, provider, external, literal, read_deployment(current))
    for note in sorted(options.current.unread):
        print_stderr(str(note))

    skipped: list[str] = []
    results = import_files(files, options, skipped)
    for line in skipped:
        print_stderr(line)
    if out == "-":
        click.echo("---\n".join(files_of(results).values()), nl=False)
    else:
        for path in create_files(Path(out), files_of(results)):
            click.echo(printable(f"wrote {path}"))
    for file, result in results.items():
        for label, lines in (
            ("note", result.notes),
            ("not imported", result.left_out),
            ("fill in", to_fill_in(result)),
        ):
            for line in lines:
                print_stderr(f"{file}: {label}: {line}")
    raise click.exceptions.Exit(1 if any(result.left_out for result in results.values()) else 0)
