"""Limit the combined size of a client's URLs and federated identities (ADR 0022).

The per-field limits alone would let one resource exceed the storage limit, and a few fill the shared client list.
"""

from collections.abc import Sequence
from typing import Final, NamedTuple

from moorage.core import json as wire
from moorage.core.meta import JsonObject
from moorage.pocketid.types.oidcclient import Spec

LIMIT: Final = 64 << 10
"""Bytes of JSON, or about 600 URLs of 100 characters."""


class Excess(NamedTuple):
    """The largest field and the error message."""

    path: str
    why: str


def excess(spec: Spec) -> Excess | None:
    identities = [item.to_wire() for item in spec.federated_identities or ()]
    fields = {
        "callbackUrls": spec.callback_urls,
        "logoutCallbackUrls": spec.logout_callback_urls,
        "federatedIdentities": identities,
    }
    sizes = {name: len(wire.dumps(items)) for name, items in fields.items() if items}
    if sum(sizes.values()) <= LIMIT:
        return None
    largest = max(sizes, key=lambda name: sizes[name])
    return Excess(
        f"spec.{largest}",
        f"has {sizes[largest]} bytes as JSON; {', '.join(fields)} are limited to {LIMIT} in total but have"
        f" {sum(sizes.values())}: remove unused entries, use wildcards, or split the client",
    )


def too_many_keys(identities: Sequence[JsonObject]) -> str:
    """Return an error message if the resolved identities exceed the limit."""
    size = len(wire.dumps(identities))
    if size <= LIMIT:
        return ""
    return f"including referenced keys, they have {size} bytes as JSON, above the limit of {LIMIT}: remove unused keys"
