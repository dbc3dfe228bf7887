"""Find the Keystone that a `moorage keystone` command applies to."""

from __future__ import annotations

from moorage.core.errors import InputError, RefusedError
from moorage.core.meta import Key
from moorage.keystone.types.service import KIND, Keystone
from moorage.kube.client import Client
from moorage.kube.errors import Forbidden


async def find_keystone(client: Client, namespace: str, name: str | None, *, search: bool = False) -> Keystone:
    """Return the named Keystone, or the namespace's only one.

    Args:
        search: look in all namespaces if this one has no match.
    """

    async def matches(where: str) -> list[Keystone]:
        listing = await client.list(KIND, where, fields=f"metadata.name={name}" if name else "")
        return list(listing.items)

    found = await matches(namespace)
    if not found and search:
        try:
            found = await matches("")
        except Forbidden:
            found = []
    if not found:
        what = f"Keystone {name}" if name else "Keystone"
        raise RefusedError(what, f"not found in namespace {namespace}", "`moorage status -A` lists all resources")
    if len(found) > 1:
        names = ", ".join(str(Key(item.metadata.namespace, item.metadata.name)) for item in found)
        raise InputError("Keystone", f"there are several: {names}", "Give the name and the namespace (-n) of one")
    keystone = found[0]
    if keystone.spec.target_cluster_ref is not None:
        raise InputError(
            f"Keystone {keystone.metadata.name}",
            f"has its pods and Secrets in the target cluster {keystone.spec.target_cluster_ref.name}",
            "This command supports only a Keystone without spec.targetClusterRef; use kubectl on that cluster",
        )
    return keystone
