"""The `moorage init` command."""

from __future__ import annotations

from pathlib import Path

import click

from moorage.core.unfilled import MARKER


@click.command("init")
@click.argument("kind", help="A Moorage kind, a backend type (ldap, oidc, saml, nfs or rbd), or sample-directory.")
@click.option("--name", help="Name of the resource. Default: depends on the kind.")
@click.option("--namespace", "-n", help="Namespace. Default: openstack, or pocket-id for the Pocket-ID kinds.")
@click.option(
    "--out", type=click.Path(path_type=Path), metavar="FOLDER", help="Write a file here. Default: standard output."
)
def command(kind: str, name: str | None, namespace: str | None, out: Path | None) -> None:
    """Write commented starter manifests.

    Includes the Secrets that the resource needs. Passwords that Moorage sets are generated. Credentials of other
    systems are `<REPLACE with ...>` placeholders, which `lint` and `apply` reject. No file is ever overwritten.

    A backend refers to the Keystone, ExternalKeystone or Cinder in FOLDER, if there is exactly one, and takes its
    namespace.

    Example:  moorage init keystone
    """
    from moorage.app.new_files import create_files
    from moorage.app.starters import starter_file

    file, text = starter_file(kind, name, namespace, out)
    if out is None:
        click.echo(text, nl=False)
        return
    (path,) = create_files(out, {file: text})
    click.echo(f"wrote {path}")
    edit = "Replace the <REPLACE ...> values and the example addresses" if MARKER.search(text) else "Review it"
    click.echo(f"{edit}, then run: moorage apply -f {path}", err=True)
