"""`moorage delegation backup|restore`."""

from pathlib import Path

import click

from moorage.cli.output import print_table

from .options import config_option, run


@click.command()
@click.argument("file", type=click.Path(dir_okay=False, path_type=Path))
@config_option
def backup(file: Path, config_path: Path) -> None:
    """Write a snapshot of the store to a new file.

    The service can keep running. The master key and the audit log are not included.

    Example:  moorage delegation backup store.backup --config delegation.conf
    """
    from moorage.delegation.backup import create_backup
    from moorage.delegation.config import load_config

    click.echo(f"Wrote {run(create_backup(load_config(config_path), file))} entries to {file}")


@click.command()
@click.argument("file", type=click.Path(exists=True, dir_okay=False, path_type=Path))
@config_option
@click.option(
    "--audit-directory",
    "directories",
    multiple=True,
    type=click.Path(exists=True, file_okay=False, path_type=Path),
    help="Audit log, with its rotated files, from which to re-apply later revocations. Repeat it for every node.",
)
@click.option(
    "--accept-lost-revocations",
    is_flag=True,
    help="Restore without a complete audit log. Grants and clients revoked after the backup may work again.",
)
@click.option(
    "--retire-node",
    "retire_nodes",
    multiple=True,
    metavar="NODE",
    help="Restore without the audit log of a node that was lost before the backup. All other checks apply. Repeatable.",
)
def restore(
    file: Path,
    config_path: Path,
    directories: tuple[Path, ...],
    accept_lost_revocations: bool,
    retire_nodes: tuple[str, ...],
) -> None:
    """Restore a backup into an empty store.

    Stop every node first. Signing keys are replaced, so services must redeem their grants again.

    Example:  moorage delegation restore store.backup --audit-directory audit --config delegation.conf
    """
    from moorage.delegation.backup import restore_backup
    from moorage.delegation.config import load_config

    config = load_config(config_path)
    replayed = run(
        restore_backup(
            config, file, directories, accept_lost_revocations=accept_lost_revocations, retire_nodes=retire_nodes
        )
    )
    click.echo(f"Restored {file} and replaced the signing keys")
    for change, count in sorted(replayed.counts.items()):
        click.echo(f"  {change}: {count}")
    if replayed.last_event:
        click.echo(f"The audit log ends at {replayed.last_event:%Y-%m-%dT%H:%M:%SZ}")
    for kind, lost in (("Grants", replayed.lost_grants), ("EC2 credentials", replayed.lost_credentials)):
        if lost:
            click.echo(f"{kind} lost because they were created after the backup: {len(lost)}. Create them again")
            print_table(("GRANT", "USER", "PROJECT", "GRANTEE"), lost)
    if replayed.lost_grants:
        click.echo("`moorage delegation audit --grant GRANT -o json` shows the roles and services that each one had")

    for client in replayed.lost_clients:
        click.echo(
            f"warning: client {client.provider_id} ({client.client_id}) in domain {client.domain_id} is not restored"
            " because another client has its name or SPIFFE ID. Review the clients of that domain",
            err=True,
        )
    for loss in replayed.losses:
        click.echo(f"warning: {loss}", err=True)
    for client in replayed.uncertain_clients:
        click.echo(
            f"warning: client {client.provider_id} in domain {client.domain_id} is disabled because the audit log"
            " does not confirm its last change. Review it, then enable it",
            err=True,
        )
    if accept_lost_revocations:
        click.echo("warning: grants and clients revoked after the backup may work again. Review them", err=True)
    for name in retire_nodes:
        click.echo(f"warning: if node {name} served after the backup, its last revocations may be lost", err=True)
