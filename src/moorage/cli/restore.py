"""The `moorage restore` command."""

from __future__ import annotations

import shlex
from pathlib import Path

import click

from moorage.cli.options import data_directory, data_option


@click.command("restore")
@click.argument("archive", type=click.Path(path_type=Path), help="Archive that `moorage backup` wrote.")
@data_option
def command(archive: Path, data: str) -> None:
    """Restore a backup of one-machine mode.

    The whole archive is verified before anything is written. The data directory must be new or empty.

    Example:  moorage restore moorage.tar.gz --data /var/lib/moorage
    """
    from moorage.app.backup.restore import restore_backup

    folder = data_directory(data)
    restore_backup(archive, folder)
    click.echo(f"restored {archive} to {folder}")
    click.echo(f"next: moorage up --data {shlex.quote(str(folder))}")
