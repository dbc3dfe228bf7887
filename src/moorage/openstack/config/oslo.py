"""Render the configuration of the oslo libraries: logging, cache, policy and option overrides."""

import json
from collections.abc import Callable, Mapping
from typing import Final

import yaml

from moorage.core.edits import HeldChange
from moorage.core.meta import JsonObject
from moorage.openstack.profile import ServiceProfile
from moorage.openstack.types import MEMORY_CACHE, Cache, Logging, PolicyOverrides

POLICY_FILE: Final = "policy.yaml"
SHADOWING_FILE: Final = "inline-rules.json"
"""Names the inline rules that take precedence over the ConfigMap's, so that the loss of one is noticed."""
LOGGING_FILE: Final = "logging.conf"
NO_DATABASE: Final = "mysql+pymysql://placeholder"
"""Overrides oslo.db's default. The real URL comes from OS_DATABASE__CONNECTION."""
REQUEST_CACHE: Final = "dogpile.cache.null"
"""Stores nothing, but enabling any backend turns on per-request caching (ADR 0011)."""
_QUIET: Final = {
    "dogpile.core.dogpile": "INFO", "iso8601": "WARNING", "keystoneauth": "WARNING", "keystonemiddleware": "WARNING",
    "oslo.cache": "INFO", "oslo_messaging": "INFO", "oslo_policy": "INFO", "routes.middleware": "WARNING",
    "sqlalchemy": "WARNING", "stevedore": "WARNING", "urllib3.connectionpool": "WARNING",
    "urllib3.util.retry": "WARNING",
}  # fmt: skip
"""oslo.log's default levels. Setting the option replaces the whole list, so they must be repeated."""


class ConfigFault(ValueError):
    """The configuration cannot be rendered. The message names the field but not its value."""

    def __init__(self, message: str, held: HeldChange | None = None) -> None:
        super().__init__(message)
        self.held = held


def policy_rules(overrides: PolicyOverrides | None, config_map: JsonObject | None) -> dict[str, str]:
    """Merge inline rules over the ConfigMap's. Raises ConfigFault if the ConfigMap is missing or invalid."""
    if overrides is None:
        return {}
    found: dict[str, str] = {}
    if overrides.config_map_ref is not None:
        found.update(_rules_of(overrides.config_map_ref.name, config_map))
    found.update(overrides.rules_ or {})
    return found


def shadowing_files(overrides: PolicyOverrides | None, config_map: JsonObject | None) -> dict[str, str]:
    """Render SHADOWING_FILE if any rule belongs in it. The ConfigMap must be valid."""
    if overrides is None or overrides.config_map_ref is None:
        return {}

    names = _rules_of(overrides.config_map_ref.name, config_map).keys() & (overrides.rules_ or {}).keys()
    return {SHADOWING_FILE: json.dumps(sorted(names))} if names else {}


def _rules_of(name: str, config_map: JsonObject | None) -> dict[str, str]:
    text = ((config_map or {}).get("data") or {}).get(POLICY_FILE)
    if text is None:
        what = "does not exist" if config_map is None else f'has no "{POLICY_FILE}"'
        raise ConfigFault(f'spec.policyOverrides.configMapRef: ConfigMap "{name}" {what}')
    try:
        rules = yaml.safe_load(text) or {}
    except yaml.YAMLError:
        rules = None
    if not isinstance(rules, dict) or not all(isinstance(k, str) and isinstance(v, str) for k, v in rules.items()):
        raise ConfigFault(f'ConfigMap "{name}": "{POLICY_FILE}" is not a YAML mapping of rule names to rules')
    return rules


def cache_sections(cache: Cache | None) -> dict[str, dict[str, str]]:
    if cache is None:
        return {"cache": {"enabled": "true", "backend": REQUEST_CACHE}}
    if cache.backend == MEMORY_CACHE:
        return {"cache": {"enabled": "true", "backend": cache.backend}}
    servers = ",".join(cache.servers or ())
    return {
        "cache": {"enabled": "true", "backend": cache.backend, "memcache_servers": servers},
        "memcache": {"servers": servers},
    }


def needs_logging_file(logging: Logging) -> bool:
    return logging.format == "json" or logging.level != "INFO"


def logging_options(profile: ServiceProfile, logging: Logging) -> dict[str, str]:
    options = {"debug": str(logging.debug).lower()}
    if needs_logging_file(logging):
        options["log_config_append"] = profile.config_dir + LOGGING_FILE
    elif logging.per_logger_levels:
        levels = {**_QUIET, **logging.per_logger_levels}
        options["default_log_levels"] = ",".join(f"{name}={levels[name]}" for name in sorted(levels))
    return options


def logging_sections(logging: Logging) -> dict[str, dict[str, str]]:
    """Build the `log_config_append` file, in the format of logging.config.fileConfig."""
    levels = {**_QUIET, **(logging.per_logger_levels or {})}
    names = sorted(levels)
    form = "JSONFormatter" if logging.format == "json" else "ContextFormatter"
    found = {
        "loggers": {"keys": ",".join(["root", *(f"l{i}" for i in range(len(names)))])},
        "handlers": {"keys": "stderr"},
        "formatters": {"keys": "chosen"},
        "handler_stderr": {"class": "StreamHandler", "args": "(sys.stderr,)", "formatter": "chosen"},
        "formatter_chosen": {"class": f"oslo_log.formatters.{form}"},
        "logger_root": {"level": "DEBUG" if logging.debug else logging.level, "handlers": "stderr"},
    }
    for i, name in enumerate(names):
        found[f"logger_l{i}"] = {"level": levels[name], "handlers": "", "qualname": name}
    return found


def policy_file(rules: Mapping[str, str]) -> str:
    return "".join(f"{json.dumps(name)}: {json.dumps(rules[name])}\n" for name in sorted(rules))


def matching_options(config: Mapping[str, Mapping[str, str]], matches: Callable[[str, str], bool]) -> tuple[str, ...]:
    """List the options whose section and key match, sorted and formatted as `[section] key`."""
    return tuple(
        f"[{section}] {key}" for section in sorted(config) for key in sorted(config[section]) if matches(section, key)
    )
