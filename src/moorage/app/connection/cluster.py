"""Connect commands to a cluster, and resolve the kind and condition names that users type."""

import os
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from moorage.app.connection.kind_names import KIND_NAMES
from moorage.app.machine import DEFAULT_DATA
from moorage.core import names
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, Key, ResourceType

if TYPE_CHECKING:
    from moorage.kube.client import Client
    from moorage.runtime.manifests.files import Manifest
    from moorage.schema.kind import Kind


FIELD_MANAGER: Final = "kubectl"
"""Shared with `kubectl apply --server-side`, so that either tool removes the fields that a manifest no longer has."""
SERVER_METADATA: Final = (
    "managedFields",
    "resourceVersion",
    "generation",
    "uid",
    "creationTimestamp",
    "selfLink",
    "deletionTimestamp",
)
"""Server-managed metadata, which exported manifests often include."""


@dataclass(frozen=True, slots=True)
class Target:
    """The cluster and namespace that a command applies to."""

    kubeconfig: str | None = None
    context: str | None = None
    namespace: str | None = None
    everywhere: bool = False


def with_client[T](target: Target, work: Callable[[Client, str], Awaitable[T]], field_manager: str = "moorage") -> T:
    """Run `work(client, namespace)` against the server that kubectl would use, or else the default machine."""
    import asyncio

    from moorage.app.machine.lookup import choose_kubeconfig
    from moorage.kube.client import Client
    from moorage.kube.config import load_kubeconfig
    from moorage.kube.errors import ConnectionFailed

    connection = load_kubeconfig(choose_kubeconfig(target.kubeconfig, target.context), target.context)
    namespace = "" if target.everywhere else target.namespace or connection.namespace

    async def session() -> T:
        async with Client(connection, field_manager=field_manager) as client:
            return await work(client, namespace)

    try:
        return asyncio.run(session())
    except ConnectionFailed as error:
        _require_running(target)
        if hint := _export_hint(target):
            raise ConnectionFailed(error.what, error.why, hint) from error
        raise


def _require_running(target: Target) -> None:
    """Raise ConnectionFailed with the command that starts it, if the target is a stopped machine."""
    from moorage.app.machine.data_lock import data_flag
    from moorage.app.machine.lookup import machine_of
    from moorage.app.machine.state import State, process_in
    from moorage.kube.errors import ConnectionFailed

    data = machine_of(target.kubeconfig, target.context)
    if data is not None and process_in(data, State.RUNNING) is None:
        fix = f"Start it with `moorage up --detach {data_flag(data)}`"
        raise ConnectionFailed(str(data), "the machine is not running", fix)


def _export_hint(target: Target) -> str:
    """Return a hint to export the default machine's kubeconfig, or "" if there is none or the user chose a server.

    A new shell uses `~/.kube/config` again, although the user may mean their machine.
    """
    was_chosen = target.kubeconfig or target.context or os.environ.get("KUBECONFIG")
    kubeconfig = f"{DEFAULT_DATA}/kubeconfig"
    if was_chosen or not os.path.exists(os.path.expanduser(kubeconfig)):
        return ""

    return f"This server is from ~/.kube/config. For the machine of `moorage up`, run `export KUBECONFIG={kubeconfig}`"


def kind_named(name: str) -> Kind[Any]:
    """Return the Moorage kind with this name. Unlike `moorage_resource_named`, this loads the kind's model."""
    from moorage.app.systems import SYSTEMS

    kind = moorage_resource_named(name).kind
    return next(system.kind(kind) for system in SYSTEMS if kind in system.folders)


def moorage_resource_named(name: str) -> ResourceType:
    """Find a Moorage kind by any name that kubectl accepts, or raise InputError."""
    for resource, short_names in KIND_NAMES.items():
        if name.lower() in {resource.kind.lower(), resource.plural, *short_names, *_qualified(resource)}:
            return resource
    raise InputError(name, "not a Moorage kind", f"Use one of {', '.join(moorage_kinds())}")


def moorage_kinds() -> tuple[str, ...]:
    return tuple(resource.kind for resource in KIND_NAMES)


def built_in_resources() -> dict[str, ResourceType]:
    """The common built-in kinds, by short name."""
    from moorage.kube import resources

    return {
        "ns": resources.NAMESPACES,
        "secret": resources.SECRETS,
        "cm": resources.CONFIG_MAPS,
        "svc": resources.SERVICES,
        "pvc": resources.PVCS,
        "po": resources.PODS,
        "deploy": resources.DEPLOYMENTS,
        "sts": resources.STATEFUL_SETS,
        "job": resources.JOBS,
    }


def resource_named(name: str) -> ResourceType:
    """Find a Moorage kind or a common built-in one, or raise InputError."""
    built_in = built_in_resources()
    for short, resource in built_in.items():
        if name.lower() in (short, resource.kind.lower(), resource.plural):
            return resource
    try:
        return moorage_resource_named(name)
    except InputError as error:
        others = ", ".join(resource.kind for resource in built_in.values())
        raise InputError(name, "unknown kind", f"{error.fix}, {others}") from None


def key_named(resource: ResourceType, namespace: str, name: str) -> Key:
    """Build a key, or raise InputError. An empty name or one with a slash would address other objects."""
    if name in ("", ".", "..") or any(character in name for character in "/%?#"):
        raise InputError(f"{resource.kind} {name!r}", "not a valid name", "Give the object's metadata.name")
    if resource.namespaced and names.dns1123_label(namespace):
        raise InputError(f"namespace {namespace!r}", "not a valid name", "Use lowercase letters, digits and hyphens")
    return Key(namespace if resource.namespaced else "", name)


def label_of(kind: str, name: str) -> str:
    return f"{kind.lower()}/{name}"


def _qualified(kind: ResourceType) -> tuple[str, ...]:
    return f"{kind.plural}.{kind.group}", f"{kind.plural}.{kind.version}.{kind.group}"


def condition_named(kind: Kind[Any], name: str) -> str:
    """Find a condition type, ignoring case, or raise InputError."""
    from moorage.app.systems import reasons_of

    known = tuple(reasons_of(kind.kind))
    for type_ in known:
        if type_.lower() == name.lower():
            return str(type_)
    raise InputError(f"--for {name}", f"a {kind.kind} has no such condition", f"It has {', '.join(sorted(known))}")


async def resource_of(client: Client, api_version: str, kind: str) -> ResourceType:
    """Look up a kind through discovery, or raise InputError."""
    from moorage.kube.errors import NotFound

    group, slash, version = api_version.rpartition("/")
    path = f"/apis/{api_version}" if slash else f"/api/{api_version}"
    try:
        served = (await client.raw("GET", path, expect="resources"))["resources"]
    except NotFound:
        served = []
    for item in served:
        if item["kind"] == kind and "/" not in item["name"]:
            return ResourceType(group, version, kind, item["name"], item["namespaced"])
    raise InputError(f"{api_version} {kind}", "the server does not serve this kind", "Are its CRDs installed?")


def without_null_fields(obj: JsonObject, resource: ResourceType) -> JsonObject:
    """Drop the null fields of a Moorage resource. Server-side apply would empty a stored block and not remove it."""
    from moorage.schema.nulls import without_nulls

    return without_nulls(kind_named(resource.kind).structural.root, obj) if resource in KIND_NAMES else obj


def desired_state(obj: JsonObject, resource: ResourceType, namespace: str) -> JsonObject:
    """Drop status and server-managed metadata, and default the namespace."""
    meta = {name: value for name, value in obj.get("metadata", {}).items() if name not in SERVER_METADATA}
    if resource.namespaced:
        meta["namespace"] = meta.get("namespace") or namespace
    return {**{name: value for name, value in obj.items() if name != "status"}, "metadata": meta}


class Located(NamedTuple):
    """A manifest in its namespace. `resource` is None if the server does not serve its kind."""

    manifest: Manifest
    resource: ResourceType | None

    @property
    def key(self) -> Key:
        key = self.manifest.key
        return key if self.resource is None or self.resource.namespaced else Key("", key.name)

    @property
    def label(self) -> str:
        return label_of(self.manifest.kind, self.key.name)

    @property
    def place(self) -> str:
        return f"{self.manifest.file}: document {self.manifest.document}: {self.manifest.kind} {self.key}"


async def locate(client: Client, namespace: str, found: Sequence[Manifest], *, only_namespace: bool) -> list[Located]:
    """Resolve each manifest's type and namespace. With `only_namespace`, another namespace raises InputError."""
    served: dict[tuple[str, str], ResourceType | None] = {}
    located = []

    for manifest in found:
        type_ = (manifest.object["apiVersion"], manifest.kind)
        if type_ not in served:
            try:
                served[type_] = await resource_of(client, *type_)
            except InputError:
                served[type_] = None

        resource = served[type_]
        obj = desired_state(manifest.object, resource, namespace) if resource else manifest.object
        item = Located(manifest._replace(object=obj), resource)

        if resource and resource.namespaced and only_namespace and item.key.namespace != namespace:
            raise InputError(item.place, f"is not in namespace {namespace}", "Omit -n, or change metadata.namespace")
        if resource and item.key.name:
            key_named(resource, *item.key)
        located.append(item)

    return located
