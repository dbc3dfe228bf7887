"""Find the Keystone or Cinder that a command applies to."""

from moorage.cinder.types.service import KIND as CINDER
from moorage.cinder.types.service import Cinder
from moorage.core.errors import InputError, RefusedError
from moorage.core.meta import Key
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.keystone.types.service import Keystone
from moorage.kube.client import Client
from moorage.kube.errors import Forbidden
from moorage.schema.kind import Kind


async def find_keystone(client: Client, namespace: str, name: str | None, *, search: bool = False) -> Keystone:
    return await _find(client, KEYSTONE, namespace, name, search=search)


async def find_cinder(client: Client, namespace: str, name: str | None) -> Cinder:
    return await _find(client, CINDER, namespace, name, search=False)


async def _find[S: (Keystone, Cinder)](
    client: Client, kind: Kind[S], namespace: str, name: str | None, *, search: bool
) -> S:
    """Return the named service, or the namespace's only one.

    Args:
        search: look in all namespaces if this one has no match.
    """

    async def matches(where: str) -> list[S]:
        listing = await client.list(kind, where, fields=f"metadata.name={name}" if name else "")
        return list(listing.items)

    found = await matches(namespace)
    if not found and search:
        try:
            found = await matches("")
        except Forbidden:
            found = []
    if not found:
        what = f"{kind.kind} {name}" if name else kind.kind
        raise RefusedError(what, f"not found in namespace {namespace}", "`moorage status -A` lists all resources")
    if len(found) > 1:
        names = ", ".join(str(Key(item.metadata.namespace, item.metadata.name)) for item in found)
        raise InputError(kind.kind, f"there are several: {names}", "Give the name and the namespace (-n) of one")
    service = found[0]
    if service.spec.target_cluster_ref is not None:
        raise InputError(
            f"{kind.kind} {service.metadata.name}",
            f"has its pods and Secrets in the target cluster {service.spec.target_cluster_ref.name}",
            f"This command supports only a {kind.kind} without spec.targetClusterRef; use kubectl on that cluster",
        )
    return service
