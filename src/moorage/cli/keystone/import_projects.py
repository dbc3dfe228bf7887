"""The `moorage keystone import-projects` command."""

from pathlib import Path

import click

from moorage.cli.loading import long_imports
from moorage.cli.manifest_input import filename_option
from moorage.cli.options import os_cloud_option
from moorage.cli.output import print_stderr
from moorage.core.printable import printable


@click.command("import-projects")
@os_cloud_option
@filename_option
@click.option("--out", default=".", type=click.Path(path_type=Path), metavar="FOLDER", help="Folder for the new files.")
@click.option("--domain", "domains", multiple=True, metavar="NAME", help="Import only this domain. Repeatable.")
@click.option("--keystone", help="Name of the projects' Keystone. Default: that of the manifests, or keystone.")
@click.option("--external", is_flag=True, help="That Keystone is an ExternalKeystone.")
@click.option("--namespace", "-n", help="Namespace of that Keystone. Default: that of the manifests, or openstack.")
def command(
    os_cloud: str | None,
    filenames: tuple[str, ...],
    out: Path,
    domains: tuple[str, ...],
    keystone: str | None,
    external: bool,
    namespace: str | None,
) -> None:
    """Write a manifest for each ordinary project of a cloud.

    Each file adopts one project as it is, with the roles of its groups, the quotas that differ from the defaults, and
    its private volume types. A group needs a backend in the manifests of -f, which default to those in --out.

    Each role is declared once: its entry is deleted from the backend's file, and nothing else in that file changes.

    Skips the projects of administrators and services, and those that are already declared. Reports what a file cannot
    declare. It changes nothing in the cloud. Exits with status 3 if a service cannot be read.

    Example:  moorage keystone import-projects --os-cloud production -f cloud --out cloud/projects
    """
    with long_imports():
        import asyncio

        from moorage.app.keystone.import_projects.backend_files import write_edit
        from moorage.app.keystone.import_projects.files import build_files
        from moorage.app.keystone.import_projects.folder import read_folder
        from moorage.app.keystone.import_projects.moves import move_roles
        from moorage.app.keystone.import_projects.read import read_projects
        from moorage.app.offline.new_files import create_files
        from moorage.core.yamlwrite import dump_all
        from moorage.openstack.clouds.credentials import open_cloud
        from moorage.runtime.manifests import files as manifest_files

    given = manifest_files.read(filenames)
    paths = [out, *(Path(name) for name in filenames if name != "-")]
    nearby = [item for path in paths for item in manifest_files.readable_in(path)]
    folder = read_folder([*nearby, *given], keystone, external, namespace)
    with open_cloud(os_cloud) as region:
        found = asyncio.run(read_projects(region, folder, domains))

    manifests, lines = build_files(found, folder, out)
    moves = move_roles(manifests, folder, found.operated, filenames, out, domains)

    # The projects come first, so that an interruption leaves no role undeclared.
    for path in create_files(out, {name: dump_all([manifest]) for name, manifest in manifests.items()}):
        click.echo(printable(f"wrote {path}"))
    for edit in moves.edits:
        write_edit(edit)
        click.echo(printable(f"edited {edit.file}: deleted the roles that projects' files declare ({edit.roles})"))

    for line in (*lines, *moves.notes):
        print_stderr(line)
    raise click.exceptions.Exit(3 if found.unread else 0)
