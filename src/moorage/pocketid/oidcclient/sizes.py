"""How much a client may declare in what every look at the server's clients reads again: its lists of URLs and its federated identities.

Enters: a spec, or identities with their keys in place. Leaves: which field takes most, and why that is too much. Pure. Bounds of one list and of one text
stand in `types.py`; together they would let one object be larger than its store, and a few of them fill the list that all clients of an instance share.
Source: ADR 0022.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from moorage.core import json as wire
from moorage.core.meta import JsonObject
from moorage.pocketid.types.oidcclient import Spec

LIMIT: Final = 64 << 10
"""Bytes of JSON: some six hundred URLs of a hundred characters; real clients have a few dozen."""


class Excess(NamedTuple):
    """What is too much: the field that takes most, and a sentence with sizes and the remedy."""

    path: str
    why: str


def excess(spec: Spec) -> Excess | None:
    """What is declared too much of, None when it may be sent."""
    identities = [item.to_wire() for item in spec.federated_identities or ()]
    cache = {
        "callbackUrls": spec.callback_urls,
        "logoutCallbackUrls": spec.logout_callback_urls,
        "federatedIdentities": identities,
    }
    sizes = {name: len(wire.dumps(items)) for name, items in cache.items() if items}
    if sum(sizes.values()) <= LIMIT:
        return None
    most = max(sizes, key=lambda name: sizes[name])
    return Excess(
        f"spec.{most}",
        f"has {sizes[most]} bytes as JSON; {', '.join(cache)} are limited to {LIMIT} in total but have"
        f" {sum(sizes.values())}: remove unused entries, use wildcards, or split the client",
    )


def too_many_keys(identities: Sequence[JsonObject]) -> str:
    """Why identities with the keys that they refer to are too much, "" when they may be sent."""
    size = len(wire.dumps(identities))
    if size <= LIMIT:
        return ""
    return f"including referenced keys, they have {size} bytes as JSON, above the limit of {LIMIT}: remove unused keys"
