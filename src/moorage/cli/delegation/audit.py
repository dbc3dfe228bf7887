"""`moorage delegation audit`."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext
from datetime import UTC, datetime, timedelta
from functools import partial
from operator import itemgetter
from pathlib import Path
from typing import Final

import click

from moorage.cli import completers
from moorage.cli.options import output_option
from moorage.cli.output import print_warning, print_wrapped_table
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject

from .options import config_option, names_option, print_records

_Columns = Mapping[str, Callable[[JsonObject], str]]

_UNITS: Final = {"m": "minutes", "h": "hours", "d": "days"}


def _parse_time(_ctx: click.Context, _parameter: click.Parameter, text: str | None) -> datetime | None:
    if text is None:
        return None
    try:
        if age := re.fullmatch(r"(\d+)([mhd])", text):
            return datetime.now(UTC) - timedelta(**{_UNITS[age[2]]: int(age[1])})
        time = datetime.fromisoformat(text)
        if 1970 <= time.year < 9999:
            return time if time.tzinfo else time.replace(tzinfo=UTC)
    except (ValueError, OverflowError):
        pass
    raise click.BadParameter("must be a time such as 2026-03-04 or 2026-03-04T09:00, or an age such as 30m, 12h or 7d")


@click.command()
@config_option
@click.option(
    "--directory",
    "--audit-directory",
    "directories",
    multiple=True,
    type=click.Path(exists=True, file_okay=False, path_type=Path),
    help="Audit directory of a node. Repeatable. Default: this node's.",
)
@click.option("--grant", help="Only events of the grant with this ID.")
@click.option("--user", help="Only events by or on behalf of the user with this name or ID.")
@click.option("--client", help="Only events of the service with this name, client ID or SPIFFE ID.")
@click.option("--workload", metavar="PROJECT/NAME", help="Only events of this workload.")
@click.option(
    "--since",
    metavar="TIME",
    callback=_parse_time,
    help="Only events from this time on: a date or time in UTC, or an age such as 30m, 12h or 7d.",
)
@click.option("--until", metavar="TIME", callback=_parse_time, help="Only events before this time.")
@click.option("--limit", type=click.IntRange(min=0), default=100, help="Show the last N events; 0 shows all.")
@names_option
@click.option("--os-cloud", help="Entry of clouds.yaml with which to look up names.", shell_complete=completers.clouds)
@output_option
def audit(
    config_path: Path,
    directories: tuple[Path, ...],
    since: datetime | None,
    until: datetime | None,
    limit: int,
    names: bool,
    os_cloud: str | None,
    output: str,
    **ids: str | None,
) -> None:
    """Verify the audit log and show its events.

    Rotated and compressed files and subdirectories are included. Exits with status 1 if a file cannot be read, or an
    event was altered or removed from the start or middle of a file. A whole file that is missing causes a warning. With
    --since or --until, the files of other days are neither read nor verified.

    \b
    Example:  moorage delegation audit --grant GRANT_ID --config delegation.conf
    """
    from moorage.delegation.audit.reader import Period
    from moorage.delegation.audit.search import search_events
    from moorage.delegation.config import load_config
    from moorage.delegation.master_key import MasterKey

    if since and until and until <= since:
        raise click.BadParameter("must be later than --since", param_hint="--until")
    if (workload := ids["workload"]) is not None and "/" not in workload:
        raise click.BadParameter(
            "must be PROJECT_ID/NAME, since projects can use the same name", param_hint="--workload"
        )

    config = load_config(config_path)
    key = MasterKey(config.storage.master_key_file).audit_keys
    filters = {name: value for name, value in ids.items() if value}
    if config.spiffe and filters.get("client", "").startswith("/"):  # as the table shows it
        filters["client"] = f"spiffe://{config.spiffe.trust_domain}{filters['client']}"

    period = Period(since, until)
    search = partial(search_events, directories or [config.delegation.audit_directory], key, period, limit=limit)

    # The log comes first, so that IDs need no Keystone, and still work for what was deleted.
    matching, logged, coverage = search(set(filters.values()))
    unlogged = {name: value for name, value in filters.items() if value not in logged and name != "grant"}
    if resolved := _resolve_names(unlogged, os_cloud, config.oauth2.public_endpoint):
        matching, _, coverage = search(set((filters | resolved).values()))

    if not (since or until) and (missing := coverage.unexplained_segments()):
        click.echo(f"warning: files missing or truncated: {len(missing)}; the newest is {missing[-1]}.jsonl", err=True)
    if filters and not matching:
        click.echo("No events match.", err=True)

    if not names or output == "json":
        _print_events(matching, output, {}, lambda id: id)
        return

    from moorage.delegation.admin.cloud import connect
    from moorage.delegation.admin.names import KeystoneNames, service_names

    services = service_names(actor for event in matching for actor in _actors(event))
    with connect(os_cloud, None) if os_cloud else nullcontext() as cloud:
        _print_events(matching, output, services, KeystoneNames(cloud, print_warning).user)


def _resolve_names(filters: Mapping[str, str], os_cloud: str | None, endpoint: str) -> dict[str, str]:
    """Return IDs for the filters that are names."""
    from moorage.delegation.admin.lookup import looks_like_id

    def is_id(text: str) -> bool:
        return text.startswith("spiffe://") or looks_like_id(text.partition("/")[0])

    named = {name: text for name, text in filters.items() if not is_id(text)}
    if not named:
        return {}
    if not (os_cloud or os.environ.get("OS_CLOUD") or os.environ.get("OS_AUTH_URL")):
        name, text = named.popitem()
        raise InputError(f"--{name}", f"no event has the ID {text!r}", "To look it up as a name, pass --os-cloud")

    from moorage.delegation.admin.cloud import connect

    with connect(os_cloud, os.environ.get("OS_DELEGATION_ENDPOINT") or endpoint) as cloud:
        lookup = cloud.lookup(grants={})
        if "user" in named:
            named["user"] = lookup.user("--user", named["user"])
        if "client" in named:
            named["client"] = lookup.service("--client", named["client"])
        if "workload" in named:
            project_id, name = lookup.workload(named["workload"], None, None)
            named["workload"] = f"{project_id}/{name}"
    return named


def _actors(event: JsonObject) -> tuple[JsonObject, JsonObject]:
    """Return the event's actor, and its initiator in the same form."""
    from moorage.delegation.audit.reader import details

    initiator = event["initiator"]
    if initiator["typeURI"].endswith("/user"):
        return details(event).get("actor", {}), {"user_id": initiator["id"]}
    return details(event).get("actor", {}), {"client_id": initiator["id"], "spiffe_id": initiator.get("name")}


def _print_events(
    events: Sequence[JsonObject], output: str, services: Mapping[str, str], user_name: Callable[[str], str]
) -> None:
    from moorage.delegation.audit.reader import details

    def label(actor: JsonObject) -> str:
        if service := actor.get("spiffe_id") or actor.get("client_id"):
            return str(services.get(service, service))
        return str(user_name(actor["user_id"]) if actor.get("user_id") else actor.get("workload") or "")

    summary: _Columns = {
        "TIME": lambda event: f"{event['eventTime'][:19]}Z",
        "EVENT": itemgetter("name"),
        "OUTCOME": lambda event: event.get("reason", {}).get("reasonCode") or event["outcome"],
    }
    parties: _Columns = {
        "INITIATOR": lambda event: label(_actors(event)[1]),
        "USER": lambda event: user_name(details(event).get("grantor_user_id") or ""),
        "ACTOR": lambda event: label(_actors(event)[0]),
        "TARGET": lambda event: event["target"]["id"],
    }

    if output == "json" or not sys.stdout.isatty():
        print_records(events, output, {**summary, **parties})
    else:
        _print_for_terminal(events, summary, parties)


def _print_for_terminal(events: Sequence[JsonObject], summary: _Columns, parties: _Columns) -> None:
    """Print audit events as a table for a terminal.

    Four columns of IDs fit few terminals, so they share one column that wraps.
    """
    rows = []
    for event in events:
        pairs = [f"{name.lower()}={value}" for name, cell in parties.items() if (value := cell(event))]
        rows.append((*(str(cell(event)) for cell in summary.values()), " ".join(pairs)))

    colours = ["green" if event["outcome"] == "success" else "red" for event in events]
    print_wrapped_table((*summary, "DETAILS"), rows, colours)
