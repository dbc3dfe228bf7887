"""The `moorage backup` command."""

from pathlib import Path

import click

from moorage.app.connection.cluster import Target, with_client
from moorage.cli import completers
from moorage.cli.machine_data import choose_data, cluster_options, means_cluster
from moorage.cli.options import data_option
from moorage.cli.output import counted, print_note, print_warning


@click.command("backup")
@click.argument("archive", type=click.Path(path_type=Path), help="Archive to write, such as moorage.tar.gz.")
@data_option
@cluster_options
@click.option(
    "--namespace",
    "-n",
    help="On a cluster, save only this namespace. Default: all.",
    shell_complete=completers.namespaces,
)
def command(archive: Path, data: str, kubeconfig: str | None, context: str | None, namespace: str | None) -> None:
    """Back up one machine, or a cluster's resources.

    The archive holds keys and passwords. Only you can read it, and it is not encrypted.

    With --kubeconfig or --context, it has the cluster's resources with their status, their Secrets and the settings in
    effect. It has no database and no volume.

    Otherwise it has every object, key and volume of one machine. `moorage up` may keep running if the volumes contain
    only SQLite databases. Otherwise the command refuses until the machine is stopped. Without --data, it uses the
    machine of the current kubeconfig. It refuses if the default directory holds another.

    Example:  moorage backup moorage.tar.gz --data /var/lib/moorage
    """
    from moorage.app.backup.archive import unfinished_backups

    for path in unfinished_backups(archive):
        print_warning(
            f"{path} is an unfinished backup, which holds secrets. Delete it, unless another backup is running"
        )

    if means_cluster(kubeconfig, context):
        _back_up_cluster(archive, Target(kubeconfig, context, namespace, everywhere=not namespace))
    elif namespace:
        raise click.UsageError("--namespace needs --kubeconfig or --context")
    else:
        _back_up_machine(archive, choose_data(data, follow_kubeconfig=True))


def _back_up_machine(archive: Path, folder: Path) -> None:
    from moorage.app.backup.create import create_backup

    create_backup(folder, archive)
    click.echo(f"backed up {folder} to {archive}")


def _back_up_cluster(archive: Path, target: Target) -> None:
    from moorage.app.backup.archive import check_target
    from moorage.app.backup.cluster_backup import read_cluster
    from moorage.app.backup.cluster_objects import RESOURCES, type_of, write_objects

    check_target(archive)
    contents = with_client(target, read_cluster)
    write_objects(archive, contents.objects)

    count = sum(type_of(obj) in RESOURCES for obj in contents.objects)
    click.echo(f"backed up {counted(count, 'resource')} to {archive}")
    for omission in ("the databases", *dict.fromkeys(contents.omissions)):
        print_note(f"not in the archive: {omission}")
