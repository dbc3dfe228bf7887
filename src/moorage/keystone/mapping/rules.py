"""Convert spec.mappings to Keystone's JSON format (attribute mapping schema 1.0)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from moorage.core.meta import JsonObject
from moorage.keystone.types.federation import MappingLocal, MappingRemote, MappingRule

LISTS: Final = ("any_one_of", "not_any_of", "blacklist", "whitelist")
"""A remote entry may have at most one of these lists."""


def keystone_rules(mappings: Sequence[MappingRule] | None) -> list[JsonObject]:
    """Build a mapping's `rules`. A project without roles gets an empty list, because Keystone requires the key."""
    return [
        {"local": [_local(item) for item in rule.local], "remote": [remote_entry(item) for item in rule.remote]}
        for rule in mappings or ()
    ]


def _local(local: MappingLocal) -> JsonObject:
    found: JsonObject = local.model_dump(exclude_none=True)
    for project in found.get("projects", ()):
        project.setdefault("roles", [])
    return found


def remote_entry(remote: MappingRemote) -> JsonObject:
    """Convert a remote entry. Empty lists are omitted, because an empty any_one_of never matches."""
    lists: dict[str, Any] = {name: list(values) for name in LISTS if (values := getattr(remote, name))}
    regex = {"regex": True} if remote.regex and lists else {}
    return {"type": remote.type, **lists, **regex}
