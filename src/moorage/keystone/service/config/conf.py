"""Render keystone.conf and its companion files. They contain no secrets."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from moorage.core.edits import HeldChange, held_edits
from moorage.core.holds import unless_forced
from moorage.core.meta import JsonObject
from moorage.keystone.delivery.apache.options import CALLBACK_FILE, CALLBACK_PAGE, FederationConfig, trusted_dashboard
from moorage.keystone.types.service import KIND, PROFILE, Keystone
from moorage.openstack.config.lost_lines import Kept, Lines, lost_lines
from moorage.openstack.config.option_lists import LOUDER_LOG, UNUSED_CACHE, OwnList, rendered_list
from moorage.openstack.config.options import Sections, allowed, ignored_options, unreadable_message
from moorage.openstack.config.oslo import (
    LOGGING_FILE,
    NO_DATABASE,
    POLICY_FILE,
    ConfigFault,
    cache_sections,
    logging_options,
    logging_sections,
    matching_options,
    needs_logging_file,
    policy_file,
    policy_rules,
    shadowing_files,
)
from moorage.openstack.database.sessions import RECYCLE_SECONDS, connection_parameters, is_mysql
from moorage.openstack.types import Logging, Middleware
from moorage.render.ini import UnsafeValue, read_ini, render_ini

from .cache_backend import cache_files
from .catalogue import option_types
from .identity_options import identity_edits

CONFIG_DIR: Final = PROFILE.config_dir
FERNET_KEYS: Final = "/etc/keystone/fernet-keys"
CREDENTIAL_KEYS: Final = "/etc/keystone/credential-keys"
DOMAINS: Final = "/etc/keystone/domains"
KEY_LOGGER: Final = "keystone.common.fernet_utils"
_DEFAULT_LEVELS: Final = {"amqp": "WARNING", "dogpile": "INFO", "oslo.messaging": "INFO", "routes": "INFO"}
"""Keystone's defaults beyond the shared ones. Setting any level replaces the whole list."""
PASTE_FILE: Final = "api-paste.ini"
AUTHORIZATION_TTL: Final = 720
"""Minutes for which mapped groups outlast a login.

With Keystone's default of 0, application credentials get no roles.
"""


class NewIDs(ConfigFault):
    """The declared options would give users or groups new IDs."""


class LostLines(ConfigFault):
    """The configuration is rendered, but with lines that the spec has lost."""


@dataclass(frozen=True, slots=True)
class ConfigInputs:
    """The configuration inputs besides the spec. `running` is the keystone.conf that the Deployment mounts, if any."""

    policy: JsonObject | None = None
    domains: bool = False
    federation: FederationConfig | None = None
    running: str = ""


def config_files(keystone: Keystone, facts: ConfigInputs) -> dict[str, bytes]:
    """Render the configuration directory. Raises ConfigFault if it must not replace the running one."""
    spec = keystone.spec
    _check_options(keystone, read_ini(facts.running))
    rules = _policy_rules(keystone, facts)
    try:
        files = {
            "keystone.conf": render_ini(sections(keystone, facts)),
            PASTE_FILE: _paste(spec.middleware or ()),
            **cache_files(keystone),
        }
        if needs_logging_file(spec.logging):
            files[LOGGING_FILE] = render_ini(logging_sections(_logging(keystone)))
    except UnsafeValue as error:
        raise ConfigFault(
            f"[{error.section}] {error.key}: contains a control character or is not a valid option name"
        ) from None
    if facts.federation is not None:
        files[CALLBACK_FILE] = CALLBACK_PAGE
    if rules:
        files |= {POLICY_FILE: policy_file(rules), **shadowing_files(spec.policy_overrides, facts.policy)}
    return {name: text.encode() for name, text in files.items()}


def kept_lines(keystone: Keystone, facts: ConfigInputs, files_in_effect: Mapping[str, str]) -> Kept:
    """Find the running lines that the spec has lost. Raises ConfigFault if its policy cannot be read."""
    declared = Lines.declared(
        declared_options(keystone), keystone.spec.policy_overrides, _policy_rules(keystone, facts)
    )
    running = Lines.recorded(keystone.status.held_change)
    if files_in_effect:
        running = Lines.mounted(files_in_effect, "keystone.conf")

    lost = lost_lines(KIND.kind, running, declared)
    return lost.unless_forced(keystone.metadata.annotations)


def reads_domain_files(config: str) -> bool:
    """Whether this keystone.conf has the options that LDAP backends need."""
    return _DOMAIN_OPTIONS.items() <= read_ini(config).get("identity", {}).items()


def config_in_effect_fits(keystone: Keystone, facts: ConfigInputs) -> bool:
    """Whether the running configuration can serve the current backends and cache, so that their edits need not wait."""
    running = read_ini(facts.running)
    if running.get("database", {}).get("connection") != NO_DATABASE:  # there is none, or it is another operator's
        return False

    needed = {"identity": _DOMAIN_OPTIONS} if facts.domains else {}
    if facts.federation is not None:
        needed |= _federation(keystone, facts.federation, facts.running)

    has_options = all(options.items() <= running.get(section, {}).items() for section, options in needed.items())
    return has_options and running.get("memcache") == cache_sections(keystone.spec.cache).get("memcache")


def _policy_rules(keystone: Keystone, facts: ConfigInputs) -> dict[str, str]:
    try:
        return policy_rules(keystone.spec.policy_overrides, facts.policy)
    except ConfigFault as fault:
        fault.held = HeldChange("ConfigError", "", str(fault), ("spec.policyOverrides",))
        raise


def _check_options(keystone: Keystone, running: Sections) -> None:
    declared = declared_options(keystone)
    if why := unreadable_message(option_types(keystone), declared, running):
        raise ConfigFault(why, HeldChange("ConfigError", "", why, ("spec.extraConfig",)))

    edits = identity_edits(running, declared) if running else []
    if edits and (held := unless_forced(held_edits("Keystone", edits), keystone.metadata.annotations)):
        raise NewIDs(held.message, held)


def declared_options(keystone: Keystone) -> Sections:
    """Return the options of the plugins and extraConfig that are rendered."""
    spec = keystone.spec
    ours = owned(keystone, ConfigInputs())
    found: dict[str, dict[str, str]] = {}
    for plugin in spec.plugins or ():
        config = allowed(plugin.config or {}).items()
        found[plugin.config_section] = {
            key: value for key, value in config if key not in ours.get(plugin.config_section, ())
        }
    for section, keys in (spec.extra_config or {}).items():
        found.setdefault(section, {}).update(allowed(keys))
    return found


def sections(keystone: Keystone, facts: ConfigInputs) -> dict[str, dict[str, str | tuple[str, ...]]]:
    """Merge in rising priority: defaults, plugins, operator settings, extraConfig, policy file, trusted dashboards."""
    spec = keystone.spec
    merged: dict[str, dict[str, str | tuple[str, ...]]] = {}

    if facts.federation is not None:
        merged["federation"] = {"default_authorization_ttl": str(AUTHORIZATION_TTL)}
    for plugin in spec.plugins or ():
        merged.setdefault(plugin.config_section, {}).update(allowed(plugin.config or {}))

    for section, keys in owned(keystone, facts).items():
        merged.setdefault(section, {}).update(keys)
    merged["DEFAULT"].update(logging_options(PROFILE, _logging(keystone)))

    for section, keys in (spec.extra_config or {}).items():
        merged.setdefault(section, {}).update(allowed(keys))

    if is_mysql(spec.database):
        merged["database"]["connection_parameters"] = connection_parameters(PROFILE, declared_options(keystone))
    if spec.policy_overrides is not None:
        merged["oslo_policy"]["policy_file"] = CONFIG_DIR + POLICY_FILE
    if spec.federation is not None and spec.federation.trusted_dashboards:
        trusted = tuple(map(trusted_dashboard, spec.federation.trusted_dashboards))
        merged.setdefault("federation", {})["trusted_dashboard"] = trusted

    return merged


def owned(keystone: Keystone, facts: ConfigInputs) -> dict[str, dict[str, str]]:
    """Return the operator's settings. extraConfig may override them, which is reported."""
    spec = keystone.spec
    recycle_seconds = RECYCLE_SECONDS if is_mysql(spec.database) else 600
    return {
        "DEFAULT": {
            "keystone_user": "",
            "keystone_group": "",
            "use_stderr": "true",
            **logging_options(PROFILE, spec.logging),
        },
        "token": {"provider": "fernet"},
        "fernet_tokens": {"key_repository": FERNET_KEYS, "max_active_keys": str(spec.fernet.max_active_keys)},
        # Workers fail to start unless receipts also have a key repository.
        "fernet_receipts": {"key_repository": FERNET_KEYS},
        "credential": {"key_repository": CREDENTIAL_KEYS, "max_active_keys": str(spec.credential_keys.max_active_keys)},
        **cache_sections(spec.cache),
        "paste_deploy": {"config_file": CONFIG_DIR + PASTE_FILE},
        "oslo_middleware": {"enable_proxy_headers_parsing": "true"},
        "oslo_policy": {"enforce_scope": "true", "enforce_new_defaults": "true"},
        "identity": {"default_domain_id": "default", **(_DOMAIN_OPTIONS if facts.domains else {})},
        "database": {"max_retries": "-1", "connection_recycle_time": str(recycle_seconds), "connection": NO_DATABASE},
        **(_federation(keystone, facts.federation, facts.running) if facts.federation else {}),
    }


def own_lists(keystone: Keystone) -> list[OwnList]:
    """List the options whose value in extraConfig replaces a list. Admission does not know the backends."""
    ours = owned(keystone, ConfigInputs())
    logging = {"DEFAULT": logging_options(PROFILE, _logging(keystone))}

    methods = _auth_methods(keystone, FederationConfig({}), "")
    unneeded = {"external", "oauth1"}
    if keystone.spec.federation is None:
        methods.remove("openid")
        unneeded.add("mapped")

    return [
        OwnList("auth", "methods", methods, "everyone who logs in that way is refused", unneeded),
        rendered_list(logging, "DEFAULT", "default_log_levels", LOUDER_LOG),
        rendered_list(ours, "cache", "memcache_servers", UNUSED_CACHE),
        rendered_list(ours, "memcache", "servers", UNUSED_CACHE),
    ]


def _logging(keystone: Keystone) -> Logging:
    """Log only errors about the key repositories, unless the spec sets that logger's level.

    Keystone warns at every request if the directory's mode lets others in. The kubelet gives every directory of a
    Secret volume such a mode, `..data` included, and only a copy could differ, which would miss rotations. The key
    files themselves are readable by the pod's group alone.
    """
    declared = keystone.spec.logging
    levels = {**_DEFAULT_LEVELS, KEY_LOGGER: "ERROR", **(declared.per_logger_levels or {})}
    return declared.model_copy(update={"per_logger_levels": levels})


def _federation(keystone: Keystone, facts: FederationConfig, running: str) -> dict[str, dict[str, str]]:
    return {
        "auth": {"methods": ",".join(_auth_methods(keystone, facts, running))},
        "federation": {"sso_callback_template": CONFIG_DIR + CALLBACK_FILE},
        **{section: {"remote_id_attribute": key} for section, key in facts.remote_ids.items()},
    }


def _auth_methods(keystone: Keystone, facts: FederationConfig, running: str) -> list[str]:
    """List all authentication methods, because the option replaces Keystone's default.

    A Fernet token stores its methods as positions in this list. Keystone's defaults therefore come first, unless the
    running configuration has issued tokens with `openid` in the position of `ec2credential`.

    Unknown protocols are omitted, since they would prevent startup. Plugins can be enabled through extraConfig.
    """
    federated = ["openid", *sorted(_STOCK_METHODS & set(facts.remote_ids))]
    ec2 = ["ec2credential"] if (keystone.major_version or 0) >= _EC2_METHOD_SINCE else []
    if read_ini(running).get("auth", {}).get("methods", "").startswith(",".join([*DEFAULT_METHODS, "openid"])):
        return [*DEFAULT_METHODS, *federated, *ec2]
    return [*DEFAULT_METHODS, *ec2, *federated]


DEFAULT_METHODS: Final = ("external", "password", "token", "oauth1", "mapped", "application_credential")
_EC2_METHOD_SINCE: Final = 30
"""This release refuses EC2 and S3 credentials without the method `ec2credential`. Earlier ones do not have it."""
_STOCK_METHODS: Final = frozenset({"saml2", "x509"})
"""Built-in federation methods that are enabled only on demand."""


_DOMAIN_OPTIONS: Final = {"domain_specific_drivers_enabled": "true", "domain_config_dir": DOMAINS}


def overridden(keystone: Keystone, facts: ConfigInputs) -> tuple[str, ...]:
    """List the options to report in the status: those that override the operator's, and those that are dropped."""
    plugins = {plugin.config_section: plugin.config or {} for plugin in keystone.spec.plugins or ()}
    dropped = (*ignored_options(keystone.spec.extra_config or {}), *ignored_options(plugins))
    return (*overridden_options(keystone, facts), *dropped)


def overridden_options(keystone: Keystone, facts: ConfigInputs) -> tuple[str, ...]:
    """List the operator's options that extraConfig overrides, as `[section] key`."""
    ours = owned(keystone, facts)
    extra = keystone.spec.extra_config or {}
    return matching_options(extra, lambda section, key: key in ours.get(section, {}))


_FILTERS: Final = ("cors", "sizelimit", "http_proxy_to_wsgi", "url_normalize", "request_id")
_FACTORIES: Final = {
    "filter:cors": {"use": "egg:oslo.middleware#cors", "oslo_config_project": "keystone"},
    "filter:sizelimit": {"use": "egg:oslo.middleware#sizelimit"},
    "filter:http_proxy_to_wsgi": {"use": "egg:oslo.middleware#http_proxy_to_wsgi"},
    "filter:url_normalize": {"use": "egg:keystone#url_normalize"},
    "filter:request_id": {"use": "egg:oslo.middleware#request_id"},
    "app:admin_service": {"use": "egg:keystone#service_v3"},
    "composite:main": {"use": "egg:Paste#urlmap", "/v3": "public_api"},
}


def _paste(middleware: tuple[Middleware, ...]) -> str:
    """Render api-paste.ini for images that use Paste. Stock Keystone has ignored it since Stein."""
    before = [item.name for item in middleware if item.position == "before"]
    after = [item.name for item in middleware if item.position == "after"]
    pipeline = " ".join([*before, *_FILTERS, *after, "admin_service"])
    found: dict[str, dict[str, str]] = {**_FACTORIES, "pipeline:public_api": {"pipeline": pipeline}}
    for item in middleware:
        found[f"filter:{item.name}"] = {**allowed(item.config or {}), "paste.filter_factory": item.filter_factory}
    return "\n".join(_plain_section(name, found[name]) for name in sorted(found))


def _plain_section(name: str, keys: Mapping[str, str]) -> str:
    """Render a section for configparser. It has no escaping, so control characters are refused."""
    for key, value in keys.items():
        if any(ord(char) < 32 or ord(char) == 127 for char in key + value):
            raise UnsafeValue(name, key.encode("unicode_escape").decode())
    return "".join([f"[{name}]\n", *(f"{key} = {keys[key]}\n" for key in sorted(keys))])
