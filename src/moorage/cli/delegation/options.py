"""Options and output shared by the delegation commands."""

import functools
import json
import sys
from collections.abc import Callable, Coroutine, Mapping, Sequence
from pathlib import Path
from typing import Any

import click

from moorage.cli.options import delegation_endpoint_option, os_cloud_option, positive_seconds
from moorage.cli.output import print_json, print_table
from moorage.core.errors import TransportError
from moorage.core.meta import JsonObject

config_option = click.option(
    "--config",
    "config_path",
    type=click.Path(dir_okay=False, path_type=Path),
    default="delegation.conf",
    envvar="MOORAGE_DELEGATION_CONFIG",
    show_envvar=True,
    help="Configuration file of the service.",
)
domain_option = click.option("--domain", default="default", help="Name or ID of the domain.")
names_option = click.option(
    "--names/--ids",
    default=lambda: sys.stdout.isatty(),
    show_default=False,
    help="Show names in the table where they are known. Default: names on a terminal, and otherwise IDs.",
)


def with_cloud(function: Callable[..., None]) -> Callable[..., None]:
    """Add the connection options, and pass a `Cloud` as the first argument."""

    @os_cloud_option
    @delegation_endpoint_option
    @functools.wraps(function)
    def command(os_cloud: str | None, endpoint: str | None, **arguments: Any) -> None:
        from moorage.delegation.admin.cloud import connect

        with connect(os_cloud, endpoint) as cloud:
            function(cloud, **arguments)

    return command


def seconds(_context: click.Context, option: click.Parameter, text: str | None) -> int | None:
    """Convert a duration option such as 90m or 24h."""
    return None if text is None else int(positive_seconds(option.opts[0], text))


def given(values: Mapping[str, Any]) -> JsonObject:
    return {name: value for name, value in values.items() if value not in (None, ())}


def run[T](work: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine. An operator sees the cause of an outage, which API callers do not."""
    import uvloop

    from moorage.delegation.errors import Unavailable

    try:
        return uvloop.run(work)
    except Unavailable as error:
        raise TransportError(f"{error.dependency} is unavailable", error.detail) from None


def print_record(record: JsonObject, output: str) -> None:
    if output == "json":
        print_json(record)
        return
    rows = []
    for name, value in record.items():
        fields = {f"{name}.{key}": item for key, item in value.items()} if isinstance(value, dict) else {name: value}
        rows += [(field, _cell(item)) for field, item in fields.items()]
    print_table(("FIELD", "VALUE"), rows)


def print_records(
    records: Sequence[JsonObject], output: str, columns: Mapping[str, Callable[[JsonObject], Any]]
) -> None:
    if output == "json":
        print_json(records)
    else:
        print_table(tuple(columns), [tuple(_cell(cell(record)) for cell in columns.values()) for record in records])


def _cell(value: Any) -> str:
    if isinstance(value, list):
        return ",".join(map(_cell, value)) or "-"
    if isinstance(value, dict) and "name" in value:
        return str(value["name"])
    return "-" if value in (None, "") else value if isinstance(value, str) else json.dumps(value)
