"""The `moorage restore` command."""

import shlex
from pathlib import Path

import click

from moorage.app.connection.cluster import Target, with_client
from moorage.cli.machine_data import choose_data, cluster_options, means_cluster
from moorage.cli.options import data_option
from moorage.cli.output import counted, print_note


@click.command("restore")
@click.argument("archive", type=click.Path(path_type=Path), help="Archive that `moorage backup` wrote.")
@data_option
@cluster_options
def command(archive: Path, data: str, kubeconfig: str | None, context: str | None) -> None:
    """Restore a backup of one machine, or of a cluster.

    The whole archive is verified first. If a restore is interrupted, run it again.

    With --kubeconfig or --context, the cluster must have Moorage's CRDs, and none of the archive's resources. They all
    start paused, until `moorage resume --restored -f FOLDER`.

    Otherwise the data directory must be new or empty. What a machine left there after losing its directory is moved to
    the folder before-restore. Only the resources that write to systems outside the machine start paused.

    Example:  moorage restore moorage.tar.gz --data /var/lib/moorage
    """
    if means_cluster(kubeconfig, context):
        _restore_cluster(archive, Target(kubeconfig, context))
    else:
        _restore_machine(archive, choose_data(data, follow_kubeconfig=False))


def _restore_cluster(archive: Path, target: Target) -> None:
    from moorage.app.backup.cluster_objects import read_objects
    from moorage.app.backup.cluster_restore import RESTORE_MANAGER, restore_cluster

    saved = read_objects(archive)
    restored = with_client(target, lambda client, _namespace: restore_cluster(client, saved), RESTORE_MANAGER)

    click.echo(f"restored {counted(restored.resources, 'resource')} from {archive}, all paused")
    click.echo("next: apply your current manifests, and run `moorage resume --restored -f FOLDER`")
    if restored.deletions:
        print_note(f"the deletion of {counted(restored.deletions, 'resource')} was under way, and then continues")
    for named in restored.kept:
        print_note(f"{named} already exists with other contents, and stays as it is")


def _restore_machine(archive: Path, folder: Path) -> None:
    from moorage.app.backup.restore import REMAINS, restore_backup
    from moorage.app.machine.data_lock import data_flag
    from moorage.app.machine.remembered_options import as_arguments, remembered_options

    restore_backup(archive, folder)
    click.echo(f"restored {archive} to {folder}")
    click.echo(f"next: moorage up {data_flag(folder)}")
    if (folder / REMAINS).exists():
        print_note(f"what the lost machine left is in {folder / REMAINS}; delete it once the restored one works")
    if dropped := shlex.join(as_arguments(remembered_options(folder).dropped)):
        print_note(f"the original machine used these options; add those that suit this host: {dropped}")
    else:
        print_note("add the options of `moorage up` that you need, such as --publish")
    print_note("resources that write to outside systems start paused, until `moorage resume --restored -f FOLDER`")
    print_note(
        "Ceph pools and NFS exports are not restored; with a Cinder, run `moorage cinder audit --compare-storage`"
    )
    print_note("a Pocket-ID client whose secret changed after the backup gets a new one, which its application needs")
