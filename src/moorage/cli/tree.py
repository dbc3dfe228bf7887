"""The `moorage tree` command."""

from typing import TYPE_CHECKING, Final

import click

from moorage.app.connection.cluster import kind_named, moorage_kinds, with_client
from moorage.app.connection.selection import Selection
from moorage.cli.options import (
    Output,
    output_option,
)
from moorage.cli.output import age, print_json, print_remaining_access, print_wrapped
from moorage.cli.selection import resource_arguments
from moorage.core.meta import JsonObject

if TYPE_CHECKING:
    from moorage.kube.client import Client

_COLOURS: Final = {"+": "green", "-": "red", "?": "yellow"}


@click.command("tree")
@resource_arguments()
@output_option
def command(selection: Selection, output: Output) -> None:
    """Show a resource's conditions, children and events.

    The backends of a Cinder and the resources bound to a PocketIDInstance are shown too.

    Example:  moorage tree Keystone keystone -n openstack
    """
    from moorage.app.resources.tree import read_tree

    if selection.kind:
        kind_named(selection.kind)

    async def gather(client: Client, where: str) -> list[JsonObject]:
        found = await selection.resolve(client, where, kinds=moorage_kinds(), search=True)
        return [await read_tree(client, *named) for named in found]

    trees = with_client(selection.target, gather)
    if output is Output.json:
        print_json(trees if selection.manifests else trees[0])
        return
    for tree in trees:
        _print(tree)
    print_remaining_access(tree["status"].get("remainingAccess", "") for tree in trees)


def _print(root: JsonObject) -> None:
    click.echo(f"{root['kind']} {root['namespace']}/{root['name']}")
    for item in root["conditions"]:
        mark = {"True": "+", "False": "-"}.get(item["status"], "?")
        _print_result(mark, item["type"], item)
    for item in root["checks"]:
        mark = {"Working": "+", "Failing": "-"}.get(item["verdict"], "?")
        _print_result(mark, f"health check {item['name']}", item)
    _print_children(root["children"], "", root["namespace"])
    if root["events"]:
        click.echo("events:")
        for event in root["events"]:
            times = f" (x{event['count']})" if event["count"] > 1 else ""
            lead = f"  {age(event['last'])} ago  {event['type']}  {event['reason']}"
            colour = "yellow" if event["type"] == "Warning" else ""
            _print_message(lead, f": {event['message']}{times}", colour)


def _print_result(mark: str, name: str, item: JsonObject) -> None:
    lead = f"  {mark} {name}: {item['reason']}"
    _print_message(lead, f"  {item.get('message', '')}", _COLOURS[mark])


def _print_message(lead: str, message: str, colour: str) -> None:
    """Print a wrapped message. It may have several lines, as when it quotes a log."""
    indent = "    "
    first, *others = message.split("\n")

    print_wrapped(lead, first, indent=indent, colour=colour)
    for line in others:
        print_wrapped(indent, line, indent=indent)


def _print_children(children: list[JsonObject], indent: str, namespace: str) -> None:
    for position, child in enumerate(children):
        last = position == len(children) - 1
        summary = f"  {child['summary']}" if child["summary"] else ""
        name = child["name"] if child["namespace"] == namespace else f"{child['namespace']}/{child['name']}"
        lead = f"{indent}{'└── ' if last else '├── '}{child['kind']} {name}"
        below = indent + ("    " if last else "│   ")

        print_wrapped(lead, f"{summary}  {age(child['created'])}", indent=below)
        _print_children(child["children"], below, child["namespace"])
