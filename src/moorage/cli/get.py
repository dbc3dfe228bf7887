"""The `moorage get` command."""

from contextlib import suppress
from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import key_named, label_of, moorage_kinds, resource_named, with_client
from moorage.app.connection.selection import Named, Selection, read, served_resource
from moorage.app.resources.get import read_table, value_of, with_secrets_hidden, without_managed_fields
from moorage.cli.options import all_namespaces_option
from moorage.cli.output import print_json, print_note, print_table
from moorage.cli.selection import resource_arguments
from moorage.core.meta import JsonObject, Key, ResourceType
from moorage.core.printable import printable

if TYPE_CHECKING:
    from moorage.kube.client import Client


@click.command("get")
@resource_arguments(required=False)
@all_namespaces_option
@click.option(
    "--output",
    "-o",
    type=click.Choice(["table", "wide", "yaml", "json", "name", "text"]),
    default="table",
    help="Output format.",
)
@click.option("--selector", "-l", help="Only objects with these labels, such as app=web,tier!=test.")
@click.option("--show-secrets", is_flag=True, help="Include secret values in YAML and JSON.")
@click.option("--key", help="Print only this value of a Secret or ConfigMap, decoded.")
def command(selection: Selection, output: str, selector: str | None, show_secrets: bool, key: str | None) -> None:
    """Print one object, or all objects of a kind.

    KIND is any kind that the server has, a list such as `pods,svc`, or `all` for Moorage's resources, workloads and
    Services. A table of events ends with the newest.

    Without --show-secrets, YAML and JSON have `***` in place of the values and annotations of Secrets, and of whatever
    looks like a password in other objects.

    Example:  moorage get secret/keystone-admin -n openstack --key password
    """
    is_list = selection.name is None and not selection.manifests
    if is_list and not selection.kind:
        raise click.UsageError("Give KIND, KIND NAME or -f PATH")
    if is_list and key is not None:
        raise click.UsageError("--key needs the name of a Secret or ConfigMap")
    if selection.target.everywhere and not is_list:
        raise click.UsageError("-A lists a whole kind, so give only KIND")
    if selector and not is_list:
        raise click.UsageError("-l selects from a whole kind, so give only KIND")

    labels = selector or ""

    async def work(client: Client, where: str) -> None:
        if key is not None:
            named = await selection.one(client, where, kinds=("Secret", "ConfigMap"), search=True)
            click.echo(value_of(await read(client, named), key), nl=False)
            return

        is_all = is_list and selection.kind == "all"
        kinds = selection.kind.split(",")
        if is_all:
            found = await _kinds_in_use(client, where, labels)
        elif is_list:
            found = [_whole_kind(await served_resource(client, kind), where) for kind in kinds]
        else:
            found = await selection.resolve(client, where, search=True)

        if output in ("table", "text", "wide"):
            await _print_tables(client, found, labels, wide=output == "wide", with_kind=is_all or len(kinds) > 1)
            return
        if output == "name":
            await _print_names(client, found, labels)
            return

        objects = [obj for named in found for obj in await _objects(client, named, labels)]
        _print_objects(objects, output, as_list=selection.name is None, show_secrets=show_secrets)

    with_client(selection.target, work)


async def _kinds_in_use(client: Client, namespace: str, labels: str) -> list[Named]:
    from moorage.kube.errors import NotFound

    found = []
    for kind in (*moorage_kinds(), "Deployment", "StatefulSet", "Job", "Pod", "Service"):
        named = _whole_kind(resource_named(kind), namespace)
        with suppress(NotFound):  # a cluster may have the CRDs of only some systems
            if await _objects(client, named, labels):
                found.append(named)

    if not found:
        _note_none("resources", namespace, labels)
    return found


def _note_none(plural: str, namespace: str, labels: str) -> None:
    matching = f" match {labels}" if labels else ""
    print_note(f"no {plural}{matching}" + (f" in namespace {namespace}; -A shows all" if namespace else ""))


def _whole_kind(resource: ResourceType, namespace: str) -> Named:
    if namespace:
        namespace = key_named(resource, namespace, "any").namespace
    return Named(resource, Key(namespace, ""))


async def _objects(client: Client, named: Named, labels: str = "") -> list[JsonObject]:
    if named.key.name:
        return [await read(client, named)]
    return list((await client.list(named.resource, named.key.namespace, labels=labels)).items)


async def _print_names(client: Client, found: list[Named], labels: str) -> None:
    for named in found:
        for obj in await _objects(client, named, labels):
            click.echo(printable(label_of(named.resource.kind, obj["metadata"]["name"])))


async def _print_tables(client: Client, found: list[Named], labels: str, *, wide: bool, with_kind: bool) -> None:
    from moorage.kube.errors import NotFound

    for position, resource in enumerate(dict.fromkeys(named.resource for named in found)):
        keys = [named.key for named in found if named.resource == resource]
        try:
            table = await read_table(client, resource, keys, wide=wide, labels=labels)
        except NotFound:
            for key in keys:
                await _objects(client, Named(resource, key))  # names the missing one
            raise
        if position:
            click.echo()
        if with_kind:
            click.echo(f"{resource.kind}:")
        if table.rows:
            print_table(*table)
        else:
            _note_none(resource.plural, keys[0].namespace, labels)


def _print_objects(objects: list[JsonObject], output: str, *, as_list: bool, show_secrets: bool) -> None:
    from moorage.core.yamlwrite import dump_all

    stored = [without_managed_fields(obj) for obj in objects]
    shown = stored if show_secrets else [with_secrets_hidden(obj) for obj in stored]
    if shown != stored:
        print_note("values are hidden, so do not apply this output; --show-secrets includes them")
    document = {"apiVersion": "v1", "kind": "List", "items": shown} if as_list else shown[0]
    if output == "json":
        print_json(document)
    else:
        click.echo(dump_all([document]), nl=False)
