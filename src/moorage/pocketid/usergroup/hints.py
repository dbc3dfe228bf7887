"""Warn about listed clients that resemble one given to `moorage lint`.

Other missing clients are not reported, because users often keep them elsewhere.
"""

from collections.abc import Iterator, Sequence

from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject, Key, key_of
from moorage.pocketid.tenancy.listed_clients import listed_clients, may_mean
from moorage.pocketid.types.oidcclient import KIND as CLIENT
from moorage.pocketid.types.usergroup import KIND


def find_warnings(admitted: Sequence[JsonObject]) -> Iterator[tuple[str, Key, str]]:
    """Yield each warning with the kind and key of its group."""
    clients = {key_of(obj) for obj in admitted if obj["kind"] == CLIENT.kind}
    for group in admitted:
        if group["kind"] == KIND.kind:
            yield from ((KIND.kind, key_of(group), text) for text in _hints(group, clients))


def _hints(group: JsonObject, clients: set[Key]) -> Iterator[str]:
    for index, entry in enumerate(listed_clients(group)):
        if entry in clients:
            continue

        if similar := sorted(client for client in clients if may_mean(entry, client)):
            field = "namespace" if any(client.name == entry.name for client in similar) else "name"
            yield (
                f"spec.allowedOIDCClients[{index}].{field}: the input has no PocketIDOIDCClient {entry}, so this entry"
                f" may restrict nothing; did you mean {join_limited(similar, 3, ' or ')}?"
            )
