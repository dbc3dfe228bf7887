"""`moorage delegation store`."""

from operator import itemgetter
from pathlib import Path

import click

from moorage.cli.options import output_option

from .options import config_option, print_records, run


@click.group()
def store() -> None:
    """List the store's nodes, retire one, or clear a mark.

    Run these commands on a node, as the service's user. The service can keep running.

    Example:  moorage delegation store status
    """


@store.command()
@config_option
@output_option
def status(config_path: Path, output: str) -> None:
    """List the nodes that served in the last seven days.

    If the store is marked as rolled back, show which nodes miss changes.

    Example:  moorage delegation store status --config delegation.conf
    """
    from moorage.delegation.config import load_config
    from moorage.delegation.recovery import NodeState, store_status

    found = run(store_status(load_config(config_path)))
    records = [
        {
            "name": node.identity.name,
            "state": node.state.value,
            "last_served": node.last_served.isoformat() if node.last_served else None,
            "audit_directory": node.identity.place,
        }
        for node in found.nodes
    ]
    print_records(
        records,
        output,
        {
            "NODE": itemgetter("name"),
            "STATE": itemgetter("state"),
            "LAST SERVED": lambda record: record["last_served"] or "-",
            "AUDIT DIRECTORY": itemgetter("audit_directory"),
        },
    )

    if found.nodes_in(NodeState.CHANGES_MISSING):
        click.echo("warning: the store was rolled back. Back it up, and restore it with every node's log", err=True)
    elif found.mark:
        click.echo(
            "warning: the store is marked as rolled back, but none of its nodes reports a missing change. If the mark"
            " is wrong, run `moorage delegation store clear-mark`",
            err=True,
        )


@store.command("retire-node")
@click.argument("node")
@config_option
def retire_node(node: str, config_path: Path) -> None:
    """Stop expecting the audit log of a lost node.

    This applies to later backups. `status` shows the names. A node that still runs registers again.

    Example:  moorage delegation store retire-node n5f2c9a1e --config delegation.conf
    """
    from moorage.delegation import recovery
    from moorage.delegation.config import load_config

    click.echo(f"Retired {run(recovery.retire_node(load_config(config_path), node))}")
    click.echo("Next: run `moorage delegation backup`, because earlier backups may lack this node's revocations")


@store.command("clear-mark")
@config_option
@click.option(
    "--ignore-node",
    "ignored",
    multiple=True,
    metavar="NODE",
    help="Go on without the confirmation of a node that is lost or belongs to another store. Repeatable.",
)
def clear_mark(config_path: Path, ignored: tuple[str, ...]) -> None:
    """Resume a store that is wrongly marked as rolled back.

    First stop the node that set the mark. The command refuses if a node of this store misses any change.

    Example:  moorage delegation store clear-mark --ignore-node n5f2c9a1e --config delegation.conf
    """
    from moorage.delegation import recovery
    from moorage.delegation.config import load_config

    cleared = run(recovery.clear_mark(load_config(config_path), ignored))
    click.echo("Cleared the mark. The nodes resume without a restart" if cleared else "The store is not marked")
