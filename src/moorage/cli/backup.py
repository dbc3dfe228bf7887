"""The `moorage backup` command."""

from pathlib import Path

import click

from moorage.cli.machine_data import choose_data
from moorage.cli.options import data_option
from moorage.cli.output import print_warning


@click.command("backup")
@click.argument("archive", type=click.Path(path_type=Path), help="Archive to write, such as moorage.tar.gz.")
@data_option
def command(archive: Path, data: str) -> None:
    """Back up the data of one-machine mode.

    The archive has every object, key and volume, and is not encrypted. `moorage up` may keep running if the volumes
    contain only SQLite databases. Otherwise the command refuses until the machine is stopped.

    Without --data, it uses the machine of the current kubeconfig. It refuses if the default directory holds another.

    Example:  moorage backup moorage.tar.gz --data /var/lib/moorage
    """
    from moorage.app.backup.create import create_backup, unfinished_backups

    folder = choose_data(data, follow_kubeconfig=True)
    for path in unfinished_backups(archive):
        print_warning(
            f"{path} is an unfinished backup, which holds secrets. Delete it, unless another backup is running"
        )

    create_backup(folder, archive)
    click.echo(f"backed up {folder} to {archive}")
