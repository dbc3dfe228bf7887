"""Load the replicated memcached backend into Keystone's workers. It ships in the ConfigMap, so any image works."""

from __future__ import annotations

from importlib.resources import files

from moorage.core.meta import JsonObject
from moorage.keystone.types.service import PROFILE, Keystone
from moorage.openstack.types import DEFAULT_CACHE

_SCRIPT = "replicated_cache.py"


def cache_files(keystone: Keystone) -> dict[str, str]:
    if not _is_replicated(keystone):
        return {}
    return {_SCRIPT: files("moorage.openstack.scripts").joinpath(_SCRIPT).read_text()}


def cache_env(keystone: Keystone) -> list[JsonObject]:
    if not _is_replicated(keystone):
        return []
    return [{"name": "UWSGI_IMPORT", "value": PROFILE.config_dir + _SCRIPT}]


def _is_replicated(keystone: Keystone) -> bool:
    cache = keystone.spec.cache
    return cache is not None and cache.backend == DEFAULT_CACHE and len(cache.servers or ()) > 1
