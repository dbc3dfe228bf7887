"""Connect commands to a cluster, and resolve the kind and condition names that users type."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, TypeVar

from moorage.core.errors import InputError
from moorage.core.meta import ResourceType

if TYPE_CHECKING:
    from moorage.kube.client import Client
    from moorage.schema import Kind

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Target:
    """The cluster and namespace that a command applies to."""

    kubeconfig: str | None = None
    context: str | None = None
    namespace: str | None = None
    everywhere: bool = False


def with_client(target: Target, work: Callable[[Client, str], Awaitable[T]]) -> T:
    """Run `work(client, namespace)` against the server that kubectl would use."""
    import asyncio

    from moorage.kube.client import Client
    from moorage.kube.config import load_kubeconfig

    connection = load_kubeconfig(target.kubeconfig, target.context)
    namespace = "" if target.everywhere else target.namespace or connection.namespace

    async def session() -> T:
        async with Client(connection) as client:
            return await work(client, namespace)

    return asyncio.run(session())


def kind_named(name: str) -> Kind[Any]:
    """Find a Moorage kind by any name that kubectl accepts, or raise InputError."""
    from moorage.app.systems import KINDS

    wanted = name.lower()
    for kind in KINDS:
        if wanted in {kind.kind.lower(), kind.plural, *kind.short_names, *_qualified(kind)}:
            return kind
    known = ", ".join(kind.kind for kind in KINDS)
    raise InputError(name, "not a Moorage kind", f"Use one of {known}")


def _qualified(kind: Kind[Any]) -> tuple[str, ...]:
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
        served = (await client.raw("GET", path))["resources"]
    except NotFound:
        served = []
    for item in served:
        if item["kind"] == kind and "/" not in item["name"]:
            return ResourceType(group, version, kind, item["name"], item["namespaced"])
    raise InputError(f"{api_version} {kind}", "the server does not serve this kind", "Are its CRDs installed?")
