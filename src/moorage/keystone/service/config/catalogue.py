"""Check extraConfig against `catalogue.json`, the options of each Keystone release and its oslo libraries."""

from collections.abc import Iterator
from typing import Final

from moorage.keystone.types.service import Keystone
from moorage.openstack.config.option_names import Names, by_version, hint, of_any_version
from moorage.openstack.config.option_types import OptionTypes
from moorage.openstack.config.oslo import matching_options

_PACKAGE: Final = "moorage.keystone.service"
_ANY_SECTION: Final = frozenset({"remote_id_attribute"})
"""Options that are valid in any section, because each federation protocol has its own."""
_OURS: Final = {
    "DEFAULT": frozenset({"keystone_group", "keystone_user"}),
    "oslo_policy": frozenset({"enforce_scope"}),
    "memcache": frozenset({"servers"}),
    "paste_deploy": frozenset({"config_file"}),
    "credential": frozenset({"max_active_keys"}),
}
"""Options that the operator writes although this release ignores them."""


def release_known(keystone: Keystone) -> bool:
    return _of_release(keystone) is not None


def option_types(keystone: Keystone) -> OptionTypes:
    return OptionTypes(_PACKAGE, keystone.major_version)


def unknown_options(keystone: Keystone) -> tuple[str, ...]:
    """List the options that this release certainly lacks, as `[section] key`."""
    if not keystone.spec.extra_config or not release_known(keystone):
        return ()
    return matching_options(keystone.spec.extra_config, lambda section, key: _is_unknown(keystone, section, key))


def misspelt_options(keystone: Keystone) -> Iterator[tuple[str, str, str]]:
    """Yield the section, key and fix of each unknown option. A release outside the catalog may have those of any."""
    for section, options in sorted((keystone.spec.extra_config or {}).items()):
        for key in sorted(options):
            if _is_unknown(keystone, section, key):
                yield section, key, hint(_names(keystone), section, key) or "check its spelling"


def _is_unknown(keystone: Keystone, section: str, key: str) -> bool:
    if key in _ANY_SECTION or key in _OURS.get(section, ()):
        return False
    is_of_plugin = any(plugin.config_section == section for plugin in keystone.spec.plugins or ())
    return not is_of_plugin and key.replace("-", "_") not in _names(keystone).get(section, ())


def _names(keystone: Keystone) -> Names:
    return _of_release(keystone) or of_any_version(_PACKAGE)


def _of_release(keystone: Keystone) -> Names | None:
    return by_version(_PACKAGE).get(str(keystone.major_version))
