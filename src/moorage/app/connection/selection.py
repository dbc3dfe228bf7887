"""Find the objects that a command names, by kind and name or through manifests."""

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from moorage.app.connection.cluster import Target, key_named, label_of, locate, resource_named
from moorage.core.errors import InputError, RefusedError, TransportError
from moorage.core.meta import JsonObject, Key, ResourceType, key_of

if TYPE_CHECKING:
    from moorage.kube.client import Client
    from moorage.runtime.manifests.files import Manifest


class Named(NamedTuple):
    """An object that may not exist."""

    resource: ResourceType
    key: Key

    def __str__(self) -> str:
        return f"{self.resource.kind} {self.key}"

    @property
    def label(self) -> str:
        return label_of(self.resource.kind, self.key.name)


@dataclass(frozen=True, slots=True)
class Selection:
    """What the user named: a kind with or without a name, or manifests. `note` reports a change of namespace."""

    target: Target
    kind: str
    name: str | None
    manifests: Sequence[Manifest]
    note: Callable[[str], None]

    async def resolve(
        self, client: Client, namespace: str, *, kinds: Collection[str] | None = None, search: bool = False
    ) -> list[Named]:
        """Return the named objects, or raise InputError.

        Args:
            kinds: the kinds that the command supports. Other manifests are skipped.
            search: without -n, use the only other namespace that has this name. Only for commands that just read.
        """
        if self.manifests:
            return await self._in_manifests(client, namespace, kinds)
        resource = await served_resource(client, self.kind)
        if kinds is not None and resource.kind not in kinds:
            raise InputError(resource.kind, "this command does not support the kind", f"Use {', '.join(kinds)}")
        named = Named(resource, key_named(resource, namespace, self.name or ""))
        if search and not self.target.namespace:
            found = await namespaces_with(client, named)
            if len(found) == 1 and found != [namespace]:
                self.note(f"using namespace {found[0]}, because {namespace} has no {named.label}")
                return [Named(resource, Key(found[0], named.key.name))]
        return [named]

    async def one(
        self, client: Client, namespace: str, *, kinds: Collection[str] | None = None, search: bool = False
    ) -> Named:
        """Resolve the selection to one object. Unlike `resolve`, raise InputError if the manifests have several."""
        first, *others = found = await self.resolve(client, namespace, kinds=kinds, search=search)
        if others:
            labels = ", ".join(item.label for item in found)
            raise InputError("--filename", f"names several objects: {labels}", "Give one of them as KIND/NAME")
        return first

    async def _in_manifests(self, client: Client, namespace: str, kinds: Collection[str] | None) -> list[Named]:
        supported = [item for item in self.manifests if kinds is None or item.kind in kinds]
        if not supported:
            raise InputError("--filename", "has no object that this command supports", f"Use {', '.join(kinds or ())}")
        found = []
        for item in await locate(client, namespace, supported, only_namespace=bool(self.target.namespace)):
            if item.resource is None:
                raise InputError(item.place, "the server does not serve this kind", "Check apiVersion and kind")
            found.append(Named(item.resource, key_named(item.resource, *item.key)))
        return found


async def read(client: Client, named: Named) -> JsonObject:
    """Return the object, or raise RefusedError."""
    from moorage.kube.errors import NotFound

    try:
        return await client.get(*named)
    except NotFound:
        raise await missing(client, named) from None


async def missing(client: Client, named: Named) -> RefusedError:
    """Build the error for an object that does not exist."""
    fix = (
        await namespace_hint(client, named) or "Name another namespace with -n; `moorage status -A` lists all resources"
    )
    return RefusedError(str(named), "does not exist", fix)


async def namespace_hint(client: Client, named: Named) -> str:
    """Name the other namespaces that have this name, or return ""."""
    found = [item for item in await namespaces_with(client, named) if item != named.key.namespace]
    return f"To use the one in another namespace, add -n {' or -n '.join(found)}" if found else ""


async def namespaces_with(client: Client, named: Named) -> list[str]:
    """List the namespaces that have this name. The list is empty if the user may not search."""
    if not named.resource.namespaced:
        return []
    try:
        listing = await client.list(named.resource, "", fields=f"metadata.name={named.key.name}")
    except TransportError:
        return []
    return sorted(key_of(item).namespace for item in listing.items)


async def served_resource(client: Client, name: str) -> ResourceType:
    """Find any kind that the server has, by its name, plural, short name or `plural.group`, or raise InputError."""
    try:
        return resource_named(name)
    except InputError as error:
        unknown = InputError(name, "unknown kind", f"{error.fix}, or another kind that the server has")

    word, _, group = name.lower().partition(".")
    discovery = await client.raw("GET", "/apis", expect="groups")
    groups = [item["preferredVersion"]["groupVersion"] for item in discovery["groups"]]
    for api_version in ("v1", *groups):
        api_group, _, version = api_version.rpartition("/")
        if group not in ("", api_group, f"{version}.{api_group}"):
            continue

        try:
            served = await client.raw("GET", f"/apis/{api_version}" if api_group else "/api/v1", expect="resources")
        except TransportError:  # an aggregated API that is down must not hide the others
            continue
        for item in served["resources"]:
            if "/" not in item["name"] and word in (item["name"], item["kind"].lower(), *item.get("shortNames", ())):
                return ResourceType(api_group, version, item["kind"], item["name"], item["namespaced"])

    raise unknown
