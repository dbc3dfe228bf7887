"""Render cinder.conf and the other files that all services mount. Credentials are passed in the environment."""

from typing import Final

from moorage.cinder.catalog import option_types
from moorage.cinder.scripts.patches import catalog as patches
from moorage.cinder.service.config import delegation, policy_defaults
from moorage.cinder.service.connections import queues
from moorage.cinder.types.service import PROFILE, Cinder, CinderSpec, Messaging, QueueType
from moorage.cinder.workload.pods import BROKER_CA_DIR
from moorage.core.edits import HeldChange
from moorage.core.meta import JsonObject
from moorage.openstack.config import oslo
from moorage.openstack.config.option_lists import LOUDER_LOG, UNUSED_CACHE, OwnList, rendered_list
from moorage.openstack.config.options import allowed, ignored_options, normalized, unreadable_message
from moorage.openstack.database.sessions import RECYCLE_SECONDS, connection_parameters
from moorage.render.ini import UnsafeValue, read_ini, render_ini

Sections = dict[str, dict[str, str]]
AUTHTOKEN: Final = "keystone_authtoken"
_SCHEDULER_FILTERS: Final = ("AvailabilityZoneFilter", "CapacityFilter", "CapabilitiesFilter")
_HEARTBEAT_SECONDS: Final = "15"
"""A sender leaves a hanging broker after this time, and a consumer after twice that. Requests time out after 60."""


def config_files(
    cinder: Cinder,
    policy: JsonObject | None,
    running: str = "",
    queue_type: QueueType = "Quorum",
    *,
    keeps_old_policy: bool = False,
) -> dict[str, bytes]:
    """Render the files of the configuration ConfigMap. `running` is the deployed cinder.conf. Raises ConfigFault."""
    spec = cinder.spec
    if why := unreadable_message(option_types(cinder), spec.extra_config or {}, read_ini(running)):
        raise _fault(f"spec.extraConfig: {why}", "spec.extraConfig")

    rules = policy_rules(spec, policy)
    sections = _owned_sections(cinder)
    for section, options in _defaults(spec, queue_type, keeps_old_policy=keeps_old_policy).items():
        sections[section] = {**options, **sections.get(section, {})}
    for section, options in (spec.extra_config or {}).items():
        sections[section] = {**sections.get(section, {}), **allowed(options)}
    sections["database"]["connection_parameters"] = connection_parameters(PROFILE, spec.extra_config or {})

    try:
        found = {"cinder.conf": render_ini(sections)}
        if oslo.needs_logging_file(spec.logging):
            found[oslo.LOGGING_FILE] = render_ini(oslo.logging_sections(spec.logging))
    except UnsafeValue as error:
        raise oslo.ConfigFault(str(error)) from None

    if spec.policy_overrides is not None:
        found[oslo.POLICY_FILE] = oslo.policy_file(rules)
        found |= oslo.shadowing_files(spec.policy_overrides, policy)
    return {name: text.encode() for name, text in found.items()}


def policy_rules(spec: CinderSpec, policy: JsonObject | None) -> dict[str, str]:
    try:
        return oslo.policy_rules(spec.policy_overrides, policy)
    except oslo.ConfigFault as fault:
        raise _fault(str(fault), "spec.policyOverrides.configMapRef") from None


def _fault(message: str, path: str) -> oslo.ConfigFault:
    return oslo.ConfigFault(message, HeldChange("ConfigError", "", message, (path,)))


def overridden(cinder: Cinder) -> tuple[str, ...]:
    """List the operator's options that extraConfig replaces, and the options that are dropped."""
    owned = _owned_sections(cinder)
    extra = cinder.spec.extra_config or {}
    applied = {section: allowed(options) for section, options in extra.items()}
    return (
        *oslo.matching_options(applied, lambda section, key: key in owned.get(section, ())),
        *ignored_options(extra),
    )


def own_lists(cinder: Cinder) -> list[OwnList]:
    """List the options whose value in extraConfig replaces a list. The scheduler's filters are Cinder's defaults."""
    ours = _owned_sections(cinder)
    misplaced = "volumes can land on a backend of another type or zone, or on a full one"

    return [
        OwnList("DEFAULT", "scheduler_default_filters", _SCHEDULER_FILTERS, misplaced),
        rendered_list(ours, "DEFAULT", "default_log_levels", LOUDER_LOG),
        rendered_list(ours, AUTHTOKEN, "memcached_servers", UNUSED_CACHE),
    ]


def broker_ca_file(messaging: Messaging) -> str | None:
    """The path of the CAs that verify the broker, or None without TLS."""
    if messaging.tls is None:
        return None
    return f"{BROKER_CA_DIR}/ca.crt" if messaging.tls.ca_bundle_secret_ref else "/etc/ssl/certs/ca-certificates.crt"


def _owned_sections(cinder: Cinder) -> Sections:
    spec = cinder.spec
    state = PROFILE.state_dir
    sections: Sections = {
        "DEFAULT": {
            "auth_strategy": "keystone",
            # A pod's own name would leave a dead row in the service registry at every restart.
            "host": cinder.metadata.name,
            "state_path": state,
            "glance_catalog_info": "image:glance:internalURL",
            "reinit_driver_count": "6",
            # Otherwise pending deletions delay the start of a volume service.
            "volume_service_inithost_offload": "true",
            **oslo.logging_options(PROFILE, spec.logging),
        },
        # librados waits forever by default.
        "backend_defaults": {"rados_connect_timeout": "30"},
        # File locks suffice, because each backend has one process.
        "coordination": {"backend_url": f"file://{state}/coordination"},
        "database": {"connection": oslo.NO_DATABASE},
        AUTHTOKEN: authtoken_options(spec),
        "service_user": {**_login(spec), "send_service_user_token": "true"},
        "oslo_concurrency": {"lock_path": f"{state}/locks"},
        "oslo_middleware": {"enable_proxy_headers_parsing": "true"},
        # The privsep helpers would exit when they fail to gain their default capabilities.
        "cinder_sys_admin": {"capabilities": ""},
        "privsep_osbrick": {"capabilities": ""},
    }

    if tenant := spec.internal_tenant:
        sections["DEFAULT"]["cinder_internal_tenant_project_id"] = tenant.project_id
        sections["DEFAULT"]["cinder_internal_tenant_user_id"] = tenant.user_id
    if spec.glance_endpoint:
        sections["DEFAULT"]["glance_api_servers"] = spec.glance_endpoint

    if spec.key_manager:
        sections["key_manager"] = {"backend": "barbican"}
        sections["barbican"] = {
            "barbican_endpoint": spec.key_manager.barbican.endpoint,
            "auth_endpoint": spec.keystone_endpoint,
        }

    if spec.disabled_patches:
        sections[patches.SECTION] = {patches.OPTION: ",".join(sorted(spec.disabled_patches))}
    if spec.delegation:
        sections["delegation_auth"] = delegation.options(spec.delegation)
    if ca_file := broker_ca_file(spec.messaging):
        sections["oslo_messaging_rabbit"] = {"ssl": "true", "ssl_ca_file": ca_file}
    if spec.policy_overrides is not None:
        sections["oslo_policy"] = {"policy_file": PROFILE.config_dir + oslo.POLICY_FILE}

    return sections


def _defaults(spec: CinderSpec, queue_type: QueueType, *, keeps_old_policy: bool) -> Sections:
    """The options that extraConfig may replace without a warning. A section with its own login is left alone."""
    extra = normalized(spec.extra_config or {})
    # Cinder tests the section's own auth_type before it follows auth_section.
    login = {"auth_type": "password", "auth_section": "service_user"}
    if spec.region:
        login["region_name"] = spec.region
    sections = {
        queues.SECTION: {**queues.options(queue_type), "heartbeat_timeout_threshold": _HEARTBEAT_SECONDS},
        "database": {"connection_recycle_time": str(RECYCLE_SECONDS)},
    }
    if not keeps_old_policy:
        sections[policy_defaults.SECTION] = {policy_defaults.OPTION: "true"}
    for name, options in (("nova", {**login, "interface": "internal"}), ("glance", login)):
        if not extra.get(name, {}).keys() & {"auth_type", "auth_plugin", "auth_section"}:
            sections[name] = options
    return {
        name: {key: value for key, value in options.items() if key not in extra.get(name, ())}
        for name, options in sections.items()
    }


def _login(spec: CinderSpec) -> dict[str, str]:
    user = spec.service_user
    return {
        "auth_type": "password",
        "auth_url": spec.keystone_endpoint,
        "username": user.username,
        "user_domain_name": user.user_domain_name,
        "project_name": user.project_name,
        "project_domain_name": user.project_domain_name,
    }


def authtoken_options(spec: CinderSpec) -> dict[str, str]:
    options = {
        **_login(spec),
        "www_authenticate_uri": spec.keystone_public_endpoint or spec.keystone_endpoint,
        "interface": "internal",
        "service_token_roles_required": "true",
        "service_type": "block-storage",
    }
    if spec.region:
        options["region_name"] = spec.region
    if spec.cache is not None and spec.cache.servers:
        options["memcached_servers"] = ",".join(spec.cache.servers)
    return options
