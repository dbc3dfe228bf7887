"""Describe a service's memcached servers as a connection to test."""

import json
from collections.abc import Mapping
from typing import Final

from moorage.openstack.config.options import Sections
from moorage.openstack.config.oslo import cache_sections
from moorage.openstack.types import MEMORY_CACHE, Cache

from .connection import Connection

NAME: Final = "cache"


def cache_connection(cache: Cache | None, extra: Mapping[str, str] | None) -> Connection:
    """Build the connection that a cache trial tests.

    `extra` is `extraConfig[cache]`, which changes together with the servers because it has their TLS and login.
    """
    wire = cache.model_dump(mode="json", by_alias=True, exclude_defaults=True) if cache else None
    settings = {"cache": wire, "extraConfig": {"cache": extra}}
    if cache is None or not cache.servers:
        return Connection(settings, {})

    options = {**cache_sections(cache)["cache"], **(extra or {})}
    return Connection(settings, {"options.json": json.dumps(options, sort_keys=True).encode()})


def cache_in_effect(config: Sections) -> Connection:
    """Recover the connection in effect from the pods' configuration, if there is no record."""
    options = config.get("cache", {})
    servers = config.get("memcache", {}).get("servers")

    cache = None
    if servers and options.get("backend"):
        cache = Cache(servers=tuple(servers.split(",")), backend=options["backend"])
    elif options.get("backend") == MEMORY_CACHE:
        cache = Cache(backend=MEMORY_CACHE)

    ours = cache_sections(cache)["cache"]
    return cache_connection(cache, {name: value for name, value in options.items() if ours.get(name) != value} or None)


def cache_of(connection: Connection) -> tuple[Cache | None, dict[str, str]]:
    """Return `spec.cache` and `spec.extraConfig[cache]`."""
    cache = connection.settings["cache"]
    return Cache.model_validate(cache) if cache else None, connection.settings["extraConfig"]["cache"] or {}
