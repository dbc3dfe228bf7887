"""`moorage delegation audit`."""

import os
import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import nullcontext
from datetime import UTC, datetime, timedelta
from functools import partial
from itertools import chain, islice
from pathlib import Path
from typing import Final

import click

from moorage.cli import completers
from moorage.cli.options import output_option
from moorage.cli.output import print_warning
from moorage.console.progress import tracked
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject

from .options import config_option, names_option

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
    except ValueError, OverflowError:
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

    Events are printed while they are verified. After an error, the JSON array is not closed, and a table ends with a
    line that starts with INCOMPLETE.

    \b
    Example:  moorage delegation audit --grant GRANT_ID --config delegation.conf
    """
    from moorage.delegation.audit.reader import Period
    from moorage.delegation.audit.search import Search
    from moorage.delegation.config import load_config
    from moorage.delegation.master_key import MasterKey

    from .audit_output import print_json_events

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

    directories = directories or (config.delegation.audit_directory,)
    search = Search(directories, key, Period(since, until), partial(tracked, "verifying events"))

    # The log comes first, so that IDs need no Keystone, and still work for what was deleted.
    ambiguous = {name: text for name, text in filters.items() if name != "grant" and not _is_id(text)}
    logged = search.logged(set(ambiguous.values()))
    named = {name: text for name, text in ambiguous.items() if text not in logged}
    filters |= _resolve_names(named, os_cloud, config.oauth2.public_endpoint)

    find = partial(search.last, set(filters.values()), limit)
    if output == "json":
        print_json_events(_noting_none(find(), bool(filters)))
    else:
        _print_table(find, bool(filters), names, os_cloud)

    if 0 < limit < search.matches:
        click.echo(f"These are the last {limit} of {search.matches} events. Add --limit 0 to see all.", err=True)
    if missing := search.missing_segments():
        print_warning(f"files missing or truncated: {len(missing)}; the newest is {missing[-1]}.jsonl")


def _noting_none(events: Iterator[JsonObject], is_filtered: bool) -> Iterator[JsonObject]:
    if first := next(events, None):
        yield first
        yield from events
    elif is_filtered:
        click.echo("No events match.", err=True)


def _print_table(
    find: Callable[..., Iterator[JsonObject]], is_filtered: bool, names: bool, os_cloud: str | None
) -> None:
    from .audit_output import CHUNK_EVENTS, actors, print_event_table

    events = _noting_none(find(quiet=True), is_filtered)
    if not names:
        print_event_table(events, {}, lambda id: id)
        return

    from moorage.delegation.admin.cloud import connect
    from moorage.delegation.admin.names import KeystoneNames, service_names

    # Whether a short name is unambiguous depends on all events, so a long result is read twice.
    head = list(islice(events, CHUNK_EVENTS))
    services = service_names(actor for event in chain(head, events) for actor in actors(event))
    shown = head if len(head) < CHUNK_EVENTS else find(quiet=True)

    with connect(os_cloud, None) if os_cloud else nullcontext() as cloud:
        print_event_table(shown, services, KeystoneNames(cloud, print_warning).user)


def _is_id(text: str) -> bool:
    from moorage.delegation.admin.lookup import looks_like_id

    return text.startswith("spiffe://") or looks_like_id(text.partition("/")[0])


def _resolve_names(filters: Mapping[str, str], os_cloud: str | None, endpoint: str) -> dict[str, str]:
    """Return the IDs for filters that are names."""
    named = dict(filters)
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
