"""Check an installation on a cluster or one machine, without changing it."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any, Final

from moorage import __version__
from moorage.app.connection.cluster import Target, with_client
from moorage.app.diagnostics.namespaces import check_namespaces
from moorage.app.diagnostics.operator_version import running_operator
from moorage.app.machine.prerequisites import Prerequisite
from moorage.app.systems import KINDS
from moorage.core.errors import ExternalError, MoorageError
from moorage.core.meta import JsonObject, Key
from moorage.kube.client import Client
from moorage.kube.errors import Invalid, NotFound
from moorage.kube.resources import CRDS, MUTATING_WEBHOOKS
from moorage.runtime.install import CONFIGURATION, NAMESPACE

_SECONDS: Final = 15
"""Longer than a webhook's timeout, so that the API server's own error is shown."""
_APPLY_CRDS: Final = (
    "Use a client of the operator's version, and apply its chart's CRDs with `kubectl apply --server-side`"
)


def check_installation(target: Target) -> list[Prerequisite]:
    async def work(client: Client, _namespace: str) -> list[Prerequisite]:
        async with asyncio.timeout(_SECONDS):
            version = await client.raw("GET", "/version", expect="gitVersion")

        return [
            Prerequisite("API server", True, version["gitVersion"]),
            await _check("CRDs", _crds, client),
            await _check("operator", _operator, client),
            await _check("webhook", _webhook, client),
            await _check("namespaces", check_namespaces, client),
        ]

    try:
        return with_client(target, work)
    except (MoorageError, TimeoutError) as error:
        return [_failed("API server", error)]


async def _check(name: str, describe: Callable[[Client], Awaitable[str]], client: Client) -> Prerequisite:
    try:
        async with asyncio.timeout(_SECONDS):
            return Prerequisite(name, True, await describe(client))
    except (MoorageError, TimeoutError) as error:
        return _failed(name, error)


def _failed(name: str, error: MoorageError | TimeoutError) -> Prerequisite:
    if isinstance(error, TimeoutError):
        return Prerequisite(name, False, f"no response within {_SECONDS}s", fix="Check the kubeconfig and the network")
    return Prerequisite(name, False, ": ".join(filter(None, (error.what, error.why))), fix=error.fix)


async def _crds(client: Client) -> str:
    installed: dict[str, JsonObject] = {}
    for kind in KINDS:
        with suppress(NotFound):
            installed[kind.kind] = await client.get(CRDS, Key("", f"{kind.plural}.{kind.group}"))
    if not installed:
        raise ExternalError("none are installed", fix="Install Moorage's Helm chart, or check the context")

    groups = {crd["spec"]["group"] for crd in installed.values()}  # a cluster may run only some systems
    expected = [kind for kind in KINDS if kind.group in groups]
    if missing := [kind.kind for kind in expected if kind.kind not in installed]:
        raise ExternalError("missing", ", ".join(missing), _APPLY_CRDS)
    if different := [kind.kind for kind in expected if _schemas(installed[kind.kind]) != _schemas(kind.crd())]:
        raise ExternalError(f"not those of {__version__}", ", ".join(different), _APPLY_CRDS)

    return f"{len(installed)} of {len(KINDS)} installed, all current"


def _schemas(crd: JsonObject) -> JsonObject:
    return {version["name"]: _normalized(version.get("schema")) for version in crd["spec"]["versions"]}


def _normalized(value: Any) -> Any:
    """Drop empty values and convert integers to floats, at any depth.

    This allows a comparison with stored objects: kube-apiserver omits empty values, and stores bounds as floats.
    """
    match value:
        case dict():
            return {key: kept for key, item in value.items() if (kept := _normalized(item))}
        case list() | tuple():
            return [_normalized(item) for item in value]
        case int():
            return float(value)
    return value


async def _operator(client: Client) -> str:
    version = await running_operator(client)
    if version is None:
        fix = f"Check the pods in {NAMESPACE}. An operator with --no-leader-elect cannot be detected"
        raise ExternalError("no replica renews the leader's Lease", fix=fix)

    return f"running, version {version}" + ("" if version == __version__ else f"; this client is {__version__}")


async def _webhook(client: Client) -> str:
    """Check that the API server can call a mutating webhook, with a dry run that creates an empty object.

    The object may be invalid, because the API server calls the webhook before it validates the object.
    """
    try:
        hooks = (await client.get(MUTATING_WEBHOOKS, Key("", CONFIGURATION))).get("webhooks") or ()
    except NotFound:
        hooks = ()

    kinds = {f"mutate.{kind.plural}.{kind.group}": kind for kind in KINDS}
    hook = next((hook for hook in hooks if hook["name"] in kinds), None)
    if hook is None:
        return "turned off"

    watched = (hook.get("namespaceSelector") or {}).get("matchLabels") or {}
    metadata = {"generateName": "doctor-", "namespace": watched.get("kubernetes.io/metadata.name", "default")}
    with suppress(Invalid):
        await client.create(kinds[hook["name"]].resource, {"metadata": metadata, "spec": {}}, dry_run=True)
    return "responds"
