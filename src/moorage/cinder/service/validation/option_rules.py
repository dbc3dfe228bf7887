"""Admission rules for `spec.extraConfig`. Messages leave out the values, which may be passwords."""

import re
from collections.abc import Iterator
from typing import Final

from moorage.cinder import catalog
from moorage.cinder.backend import options
from moorage.cinder.service.config.conf import own_lists
from moorage.cinder.types.service import Cinder
from moorage.cinder.validation import OPTION_NAME
from moorage.cinder.workload import scratch
from moorage.core.invisible import has_invisible
from moorage.core.meta import JsonObject
from moorage.openstack.config.option_lists import dropped_entries
from moorage.openstack.config.option_types import FALSE_WORDS
from moorage.openstack.config.options import check_option, config_map_warnings, is_stored
from moorage.schema.fielderror import forbidden, invalid
from moorage.schema.review import Finding

_SECTION: Final = re.compile(r"[A-Za-z0-9_.-]+")
_USE_SERVICE_USER: Final = "is a secret; use spec.serviceUser.secretRef"
_NO_CAPABILITIES: Final = "must stay empty, because the pods have no capabilities to keep"
DENIED: Final = {
    ("default", "transport_url"): "is a secret; use spec.messaging",
    ("default", "enabled_backends"): "is set for each volume pod; attach a CinderBackend instead",
    ("default", "cluster"): "would enable active/active operation, which is not supported",
    ("default", "cinder_internal_tenant_project_id"): "is set by spec.internalTenant.projectID",
    ("default", "cinder_internal_tenant_user_id"): "is set by spec.internalTenant.userID",
    ("moorage", "disabled_patches"): "is set by spec.disabledPatches",
    ("database", "connection"): "is a secret; use spec.database",
    ("keystone_authtoken", "password"): _USE_SERVICE_USER,
    ("service_user", "password"): _USE_SERVICE_USER,
    ("cinder_sys_admin", "capabilities"): _NO_CAPABILITIES,
    ("privsep_osbrick", "capabilities"): _NO_CAPABILITIES,
}


def denial(section: str, key: str) -> str | None:
    """Return why an option is refused, in any letter case, or None if it is allowed."""
    # Every backend inherits [backend_defaults], which would bypass the rules for extraOptions.
    if section.lower() == "backend_defaults" and (why := options.denial("NFS", key) or options.denial("RBD", key)):
        return f"in a CinderBackend, this option {why}"
    return DENIED.get((section.lower(), key.lower()))


def check(cinder: Cinder, old: JsonObject | None = None) -> Iterator[Finding]:
    config = cinder.spec.extra_config or {}
    for section, values in sorted(config.items()):
        if not _SECTION.fullmatch(section):
            yield invalid("spec.extraConfig", section, "a section name may contain only letters, digits, _, . and -")
            continue
        for key, value in sorted(values.items()):
            yield from _check_option(cinder, section, key, value, old)

    if scratch.bypasses_claim(cinder):
        why = "would stay unused; remove image_conversion_dir and state_path from spec.extraConfig"
        yield forbidden("spec.volume.imageConversion", why)

    yield from dropped_entries(config, own_lists(cinder))
    if config and not catalog.release_known(cinder):
        yield "spec.extraConfig: the options of this release are not known, so their names were not checked against it"


def _check_option(cinder: Cinder, section: str, key: str, value: str, old: JsonObject | None) -> Iterator[Finding]:
    path = f"spec.extraConfig[{section}][{key}]"
    if not OPTION_NAME.fullmatch(key):
        yield invalid(f"spec.extraConfig[{section}]", key, "an option name may contain only letters, digits and _")
    elif why := denial(section, key):
        yield forbidden(path, why)
    elif has_invisible(value):
        yield forbidden(path, "the value must not contain newline, carriage-return or other control characters")
    elif catalog.is_unknown(cinder, section, key):
        hint = catalog.option_hint(cinder, section, key) or "check its spelling"
        release = cinder.spec.open_stack_release
        yield invalid(
            f"spec.extraConfig[{section}]", key, f"Cinder {release} has no such option in this section; {hint}"
        )
    else:
        stored = is_stored(old, value, "extraConfig", section, key)
        yield from check_option(catalog.option_types(cinder), path, section, key, value, stored=stored)
        if fault := scratch.directory_fault(section, key, value):
            yield f"{path}: {fault}" if stored else forbidden(path, fault)
        yield from _warnings(cinder, path, section, key, value)

        if catalog.is_in_no_release(section, key):
            hint = catalog.option_hint(cinder, section, key) or "check its spelling"
            yield f"{path}: no supported Cinder release has this option; {hint}"


def _warnings(cinder: Cinder, path: str, section: str, key: str, value: str) -> Iterator[str]:
    is_ssl_option = (section.lower(), key) == ("oslo_messaging_rabbit", "ssl")
    if is_ssl_option and cinder.spec.messaging.tls and value.lower() in FALSE_WORDS:
        yield f"{path}: turns off the TLS that spec.messaging.tls declares; remove one of the two"
    yield from config_map_warnings(path, section, key, value)
