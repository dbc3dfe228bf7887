"""Find the version of the operator that runs on a cluster or one machine."""

from typing import Final

from moorage.app.resources.status import idle_since
from moorage.core.meta import Key
from moorage.kube.client import Client
from moorage.kube.errors import NotFound
from moorage.kube.resources import LEASES
from moorage.runtime.install import NAMESPACE
from moorage.runtime.lease import leader_version

_UNKNOWN: Final = "unknown"
"""The version of an operator that does not publish one."""


async def running_operator(client: Client) -> str | None:
    server = await client.raw("GET", "/version", expect="gitVersion")
    _, is_machine, version = str(server["gitVersion"]).partition("+moorage")
    if is_machine:  # one process runs the API server and the operator
        return version.removeprefix(".") or _UNKNOWN

    try:
        lease = await client.get(LEASES, Key(NAMESPACE, "moorage"))
    except NotFound:
        return None

    if not lease["spec"].get("holderIdentity") or await idle_since(client):
        return None
    return leader_version(lease) or _UNKNOWN
