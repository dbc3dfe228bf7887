"""Shell completion of arguments. Every command imports this module, so each function imports what it needs."""

import os
from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

from click import Context, Parameter
from click.shell_completion import BashComplete, CompletionItem

from moorage.core.errors import InputError

if TYPE_CHECKING:
    from moorage.kube.client import Client

_SERVER_SECONDS: Final = 2


class Bash(BashComplete):
    """Also completes `--option=VALUE` and `KEY=PATH`, which Bash splits into three words."""

    def get_completions(self, args: list[str], incomplete: str) -> list[CompletionItem]:
        if incomplete == "=":
            args, incomplete = [*args, "="], ""

        match args:
            case [*_, key, "="] if not key.startswith("-"):
                return [CompletionItem(incomplete, type="file")]
        return super().get_completions([word for word in args if word != "="], incomplete)


def paths(_context: Context, _parameter: Parameter, typed: str) -> list[CompletionItem]:
    return [CompletionItem(typed, type="file")]


def kinds(_context: Context, _parameter: Parameter, typed: str) -> list[str]:
    from moorage.app.connection.cluster import moorage_kinds

    return _matching_kinds(moorage_kinds(), typed)


def resources(context: Context, parameter: Parameter, typed: str) -> list[str]:
    """Complete KIND or KIND/NAME."""
    from moorage.app.connection.cluster import built_in_resources

    kind, slash, _ = typed.partition("/")
    if slash:
        return _matching((f"{kind}/{name}" for name in _names_of(context, kind)), typed)

    built_in = (resource.kind for resource in built_in_resources().values())
    return kinds(context, parameter, typed) or _matching_kinds(built_in, typed)


def names(context: Context, _parameter: Parameter, typed: str) -> list[str]:
    """Complete the NAME after KIND."""
    return _matching(_names_of(context, context.params.get("kind") or ""), typed)


def namespaces(context: Context, _parameter: Parameter, typed: str) -> list[str]:
    return _matching(_names_of(context, "Namespace"), typed)


def starters(_context: Context, _parameter: Parameter, typed: str) -> list[str]:
    from moorage.app.starters import STARTERS

    return _matching(STARTERS, typed)


def clouds(_context: Context, _parameter: Parameter, typed: str) -> list[str]:
    from openstack.config.loader import CONFIG_FILES

    from moorage.openstack.clouds import clouds_file

    in_use = next(filter(os.path.isfile, (os.environ.get("OS_CLIENT_CONFIG_FILE", ""), *CONFIG_FILES)), "")
    try:
        return _matching(map(str, clouds_file.read(in_use).content.get("clouds", ())), typed)
    except InputError:
        return []


def _names_of(context: Context, kind: str) -> list[str]:
    from moorage.app.connection.cluster import Target, resource_named
    from moorage.app.connection.quick_query import quick_query

    try:
        resource = resource_named(kind)
    except InputError:
        return []

    async def work(client: Client, namespace: str) -> list[str]:
        path = resource.path(namespace if resource.namespaced else "")
        only_metadata = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"
        listing = await client.raw("GET", path, accept=only_metadata)
        return [item["metadata"]["name"] for item in listing["items"]]

    given = context.params
    kubeconfig = os.path.expanduser(given.get("kubeconfig") or "")  # the shell has not expanded it yet
    target = Target(kubeconfig or None, given.get("context"), given.get("namespace"))
    return quick_query(target, work, _SERVER_SECONDS) or []


def _matching_kinds(known: Iterable[str], typed: str) -> list[str]:
    return _matching(known if typed[:1].isupper() else map(str.lower, known), typed)


def _matching(words: Iterable[str], typed: str) -> list[str]:
    """Return the sorted words that start with `typed`.

    Bash inserts a word without quotes, so any word that it would interpret is omitted.
    """
    from shlex import quote

    return sorted(word for word in words if word.startswith(typed) and quote(word) == word)
