"""Print audit events while they are verified, so that an export of any length needs little memory."""

import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import batched
from operator import itemgetter
from typing import Final

import click
import orjson

from moorage.cli.output import StreamedTable, print_wrapped_table
from moorage.core.meta import JsonObject
from moorage.delegation.audit.reader import details

_Columns = Mapping[str, Callable[[JsonObject], str]]

CHUNK_EVENTS: Final = 1000
INCOMPLETE: Final = "INCOMPLETE: the export stopped here"


def print_json_events(events: Iterable[JsonObject]) -> None:
    """Print a JSON array. It is closed only after the last event, so that an incomplete export is not valid JSON."""
    is_started = False
    for chunk in batched(events, CHUNK_EVENTS, strict=False):
        # Without its brackets. The standard library is far slower with indentation.
        members = orjson.dumps(chunk, option=orjson.OPT_INDENT_2)[1:-2].decode()
        click.echo(f"{',' if is_started else '['}{members}", nl=False)
        is_started = True

    click.echo("\n]" if is_started else "[]")


def print_event_table(
    events: Iterable[JsonObject], services: Mapping[str, str], user_name: Callable[[str], str]
) -> None:
    """Print a table. If it breaks off, its last line says so."""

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
        "INITIATOR": lambda event: label(actors(event)[1]),
        "USER": lambda event: user_name(details(event).get("grantor_user_id") or ""),
        "ACTOR": lambda event: label(actors(event)[0]),
        "TARGET": lambda event: event["target"]["id"],
    }
    columns = {**summary, **parties}
    table = StreamedTable(tuple(columns))

    def print_chunk(chunk: Sequence[JsonObject]) -> None:
        if sys.stdout.isatty():
            _print_for_terminal(chunk, summary, parties)
        else:
            table.print([tuple(str(cell(event) or "-") for cell in columns.values()) for event in chunk])

    is_started = False
    try:
        for chunk in batched(events, CHUNK_EVENTS, strict=False):
            is_started = True
            print_chunk(chunk)
    except BaseException:
        if is_started:
            click.echo(INCOMPLETE)
        raise

    if not is_started:
        print_chunk([])


def actors(event: JsonObject) -> tuple[JsonObject, JsonObject]:
    """Return the event's actor, and its initiator in the same form."""
    initiator = event["initiator"]
    if initiator["typeURI"].endswith("/user"):
        return details(event).get("actor", {}), {"user_id": initiator["id"]}
    return details(event).get("actor", {}), {"client_id": initiator["id"], "spiffe_id": initiator.get("name")}


def _print_for_terminal(events: Sequence[JsonObject], summary: _Columns, parties: _Columns) -> None:
    """Print audit events as a table for a terminal, with a header of its own.

    Four columns of IDs fit few terminals, so they share one column that wraps.
    """
    rows = []
    for event in events:
        pairs = [f"{name.lower()}={value}" for name, cell in parties.items() if (value := cell(event))]
        rows.append((*(str(cell(event)) for cell in summary.values()), " ".join(pairs)))

    colours = ["green" if event["outcome"] == "success" else "red" for event in events]
    print_wrapped_table((*summary, "DETAILS"), rows, colours)
