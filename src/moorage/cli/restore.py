"""The `moorage restore` command."""

import shlex
from pathlib import Path

import click

from moorage.cli.machine_data import choose_data
from moorage.cli.options import data_option
from moorage.cli.output import print_note


@click.command("restore")
@click.argument("archive", type=click.Path(path_type=Path), help="Archive that `moorage backup` wrote.")
@data_option
def command(archive: Path, data: str) -> None:
    """Restore a backup of one-machine mode.

    The whole archive is verified before anything is extracted. The data directory must be new or empty. What a
    machine left there after losing its directory is moved to the folder before-restore.

    If a restore is interrupted, run it again. Until then, `moorage up` refuses to start on the directory.

    Resources that write to systems outside the machine start paused, until `moorage resume --restored -f FOLDER`.

    Example:  moorage restore moorage.tar.gz --data /var/lib/moorage
    """
    from moorage.app.backup.restore import REMAINS, restore_backup
    from moorage.app.machine.data_lock import data_flag
    from moorage.app.machine.remembered_options import as_arguments, remembered_options

    folder = choose_data(data, follow_kubeconfig=False)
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
