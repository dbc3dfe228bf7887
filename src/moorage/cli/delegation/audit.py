"""`moorage delegation audit`."""

from __future__ import annotations

from collections import deque
from operator import itemgetter
from pathlib import Path

import click

from moorage.cli.options import output_option
from moorage.core.meta import JsonObject

from .options import config_option, print_records


@click.command()
@config_option
@click.option(
    "--directory",
    "directories",
    multiple=True,
    type=click.Path(exists=True, file_okay=False, path_type=Path),
    help="Audit directory of a node. Repeatable. Default: this node's.",
)
@click.option("--grant", help="Only events of the grant with this ID.")
@click.option("--user", help="Only events by or on behalf of the user with this ID.")
@click.option("--client", help="Only events of the service with this client ID.")
@click.option("--limit", type=click.IntRange(min=0), default=100, help="Show the last N events; 0 shows all.")
@output_option
def audit(config_path: Path, directories: tuple[Path, ...], limit: int, output: str, **ids: str | None) -> None:
    """Verify the audit log and show its events.

    Rotated and compressed files and subdirectories are included. Exits with status 1 if a file cannot be read, or an
    event was altered or removed from the start or middle of a file.

    \b
    Example:  moorage delegation audit --grant GRANT_ID --config delegation.conf
    """
    from moorage.delegation.audit.reader import details, involved_ids, read_events
    from moorage.delegation.config import load_config
    from moorage.delegation.master_key import MasterKey

    def actor(event: JsonObject) -> object:
        return next(filter(None, map(details(event).get("actor", {}).get, ("spiffe_id", "client_id", "user_id"))), None)

    config = load_config(config_path)
    key = MasterKey(config.storage.master_key_file).audit_keys
    required = set(filter(None, ids.values()))
    events = read_events(directories or [config.delegation.audit_directory], key)
    matching = list(deque((event for event in events if required <= involved_ids(event)), maxlen=limit or None))
    if required and not matching:
        click.echo("No events match. The filters take IDs, not names.", err=True)
    print_records(
        matching,
        output,
        {
            "TIME": lambda event: f"{event['eventTime'][:19]}Z",
            "EVENT": itemgetter("name"),
            "OUTCOME": lambda event: event.get("reason", {}).get("reasonCode") or event["outcome"],
            "INITIATOR": lambda event: event["initiator"].get("name") or event["initiator"]["id"],
            "USER": lambda event: details(event).get("grantor_user_id"),
            "ACTOR": actor,
            "TARGET": lambda event: event["target"]["id"],
        },
    )
