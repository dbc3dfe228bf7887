"""Admission rules for the values of a Keystone's free-form options: extraConfig, plugins and middleware."""

import re
from collections.abc import Container, Iterator, Mapping

from pydantic import ValidationError

from moorage.core.holds import held_warnings
from moorage.core.meta import JsonObject
from moorage.keystone.service.config.catalogue import option_types
from moorage.keystone.service.config.conf import declared_options, own_lists
from moorage.keystone.service.config.identity_options import identity_edits, risky_edits
from moorage.keystone.types.service import KIND, Keystone
from moorage.openstack.config.lost_lines import Lines, lost_lines
from moorage.openstack.config.option_lists import dropped_entries
from moorage.openstack.config.option_types import FALSE_WORDS
from moorage.openstack.config.options import check_option, config_map_warnings, normalized
from moorage.openstack.releases import version_of_tag
from moorage.schema.fielderror import FieldError, forbidden


def check(keystone: Keystone, old: JsonObject | None) -> Iterator[FieldError | str]:
    before = _parsed(old)
    stored = {(section, *item) for _, section, config in _blocks(before) for item in config.items()} if before else ()
    for path, section, config in _blocks(keystone):
        for key, value in sorted(config.items()):
            unchanged = (section, key, value) in stored
            yield from check_option(option_types(keystone), f"{path}[{key}]", section, key, value, stored=unchanged)
    declared = declared_options(keystone)
    yield from _check_default_directory(keystone, normalized(declared))
    yield from _lockout_warnings(normalized(declared))
    yield from dropped_entries(keystone.spec.extra_config or {}, own_lists(keystone))
    if before is not None:
        yield from held_warnings(identity_edits(declared_options(before), declared), keystone.metadata.annotations)
        lost = lost_lines(KIND.kind, _lines(before), _lines(keystone)).edits
        yield from held_warnings(lost, keystone.metadata.annotations)
        yield from risky_edits(declared_options(before), declared)


def secret_warnings(keystone: Keystone, refused: Container[str]) -> Iterator[str]:
    """Warn about options that would put a secret into a ConfigMap.

    An option whose path is in `refused` is skipped, because it reaches no ConfigMap.
    """
    for block, section, config in _blocks(keystone):
        for key, value in sorted(config.items()):
            if (path := f"{block}[{key}]") not in refused:
                yield from config_map_warnings(path, section, key, value)


def _lines(keystone: Keystone) -> Lines:
    return Lines.declared(declared_options(keystone), keystone.spec.policy_overrides)


def _parsed(old: JsonObject | None) -> Keystone | None:
    try:
        return KIND.parse(old) if old is not None else None
    except ValidationError:  # this update repairs an unparseable stored object
        return None


def _blocks(keystone: Keystone) -> Iterator[tuple[str, str, Mapping[str, str]]]:
    """Yield the field path, section and options of each free-form block."""
    spec = keystone.spec
    for section, config in sorted((spec.extra_config or {}).items()):
        yield f"spec.extraConfig[{section}]", section, config
    for index, plugin in enumerate(spec.plugins or ()):
        yield f"spec.plugins[{index}].config", plugin.config_section, plugin.config or {}
    for index, item in enumerate(spec.middleware or ()):
        yield f"spec.middleware[{index}].config", f"filter:{item.name}", item.config or {}


def _lockout_warnings(config: Mapping[str, Mapping[str, str]]) -> Iterator[str]:
    """Warn about valid values with which Keystone runs, but refuses logins."""
    methods = config.get("auth", {}).get("methods")
    expiration = config.get("token", {}).get("expiration", "")
    if methods is not None and "password" not in map(str.strip, methods.split(",")):
        yield "spec.extraConfig[auth][methods]: locks out the administrator, directory users and Moorage; add password"
    if re.fullmatch(r"\s*\+?0+\s*", expiration):
        yield "spec.extraConfig[token][expiration]: every token would expire at once; set its lifetime in seconds"
    if config.get("identity", {}).get("domain_specific_drivers_enabled", "").lower() in FALSE_WORDS:
        yield (
            "spec.extraConfig[identity][domain_specific_drivers_enabled]:"
            " locks out the users of LDAP backends; remove it"
        )


def _check_default_directory(keystone: Keystone, config: Mapping[str, Mapping[str, str]]) -> Iterator[FieldError | str]:
    """Check a directory that extraConfig attaches without a backend."""
    if config.get("identity", {}).get("driver") != "ldap":
        return
    from moorage.keystone.backend_settings.compare.advisories import enabled_flag_warning

    tag = keystone.spec.image.tag or ""
    if why := enabled_flag_warning(config.get("ldap", {}), keystone.metadata.name, tag):
        yield f"spec.extraConfig[ldap]: {why}"
        if version_of_tag(tag):  # a tag that names only a series may have the fix
            yield forbidden("spec.extraConfig[ldap]", why)
