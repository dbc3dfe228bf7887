"""Load our memcached backend into Keystone's workers and Jobs. It ships in the ConfigMap, so any image works."""

from importlib.resources import files
from typing import Final

from moorage.core.meta import JsonObject
from moorage.keystone.types.service import PROFILE, Keystone
from moorage.openstack.types import DEFAULT_CACHE
from moorage.openstack.workloads.pods import Volume

PAUSE_SUFFIX: Final = "cache-pause"
"""The ConfigMap that exists while pods with different cache settings may run."""
_PAUSE_DIR: Final = "/etc/keystone/cache-pause"
_SCRIPT: Final = "replicated_cache.py"
_IMPORT: Final = {"name": "UWSGI_IMPORT", "value": PROFILE.config_dir + _SCRIPT}
_MANAGE: Final = f"""\
import sys
sys.path.append({PROFILE.config_dir!r})
import replicated_cache
from keystone.cmd.manage import main
sys.exit(main())
"""


def cache_files(keystone: Keystone) -> dict[str, str]:
    if not _uses_our_backend(keystone):
        return {}
    return {_SCRIPT: files("moorage.openstack.scripts").joinpath(_SCRIPT).read_text()}


def cache_env(keystone: Keystone) -> list[JsonObject]:
    return [_IMPORT] if _uses_our_backend(keystone) else []


def cache_volumes(keystone: Keystone) -> list[Volume]:
    source = {"configMap": {"name": f"{keystone.metadata.name}-{PAUSE_SUFFIX}", "optional": True}}
    return [Volume(PAUSE_SUFFIX, _PAUSE_DIR, source)] if _uses_our_backend(keystone) else []


def manage_program(api_env: list[JsonObject]) -> list[str] | None:
    """Return `keystone-manage` with the API's backend, if that is ours. The stock one invalidates one copy only."""
    return ["python3", "-c", _MANAGE] if _IMPORT in api_env else None


def _uses_our_backend(keystone: Keystone) -> bool:
    cache = keystone.spec.cache
    return cache is not None and cache.backend == DEFAULT_CACHE and bool(cache.servers)
