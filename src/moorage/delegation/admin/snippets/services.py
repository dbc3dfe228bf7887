"""How OpenStack services differ: their catalog types, their files, and whether they can load the filter."""

import re
from typing import Final

from os_service_types import ServiceTypes

from moorage.core.errors import InputError

_AUTHORITY: Final = ServiceTypes(warn=False)
_NAME: Final = re.compile(r"[a-z0-9][a-z0-9_-]{0,63}")

SERVICE_TYPES: Final[dict[str, str]] = {
    **{item["project"]: item["service_type"] for item in _AUTHORITY.services if item["project"] != "keystone"},
    # Clouds register these two under an alias.
    "aodh": "alarming",
    "mistral": "workflowv2",
}
CONF_FILES: Final = {"glance": "glance-api.conf"}
PASTE_FILES: Final = {"barbican": "barbican-api-paste.ini", "glance": "glance-api-paste.ini"}
FILTER_MODULES: Final = {"magnum": "moorage_auth.magnum_filter"}

FACADE_REASONS: Final = {
    **dict.fromkeys(("aodh", "mistral"), "it creates its grants through the facade's trust API"),
    **dict.fromkeys(("ironic", "zaqar"), "its own code loads auth_token"),
}
"""Why a service cannot use the filter."""


def catalog_types(service: str, service_type: str | None) -> list[str]:
    """Return every type under which a catalog may list the service, starting with the main one."""
    for field, value in (("SERVICE", service), ("--service-type", service_type)):
        if value is not None and not _NAME.fullmatch(value):
            raise InputError(field, "is not a valid name", "Use up to 64 lowercase letters, digits, - and _")

    if service == "keystone":
        raise InputError(service, "cannot accept delegated tokens", "Leave it unchanged, and configure the others")

    main = service_type or SERVICE_TYPES.get(service)
    if main is None:
        fix = f"Pass its catalog type as --service-type, or choose from {', '.join(sorted(SERVICE_TYPES))}"
        raise InputError(service, "is not a known service", fix)

    second_api = ["cloudformation"] if service == "heat" else []
    return list(dict.fromkeys([main, *_AUTHORITY.get_all_types(main), *second_api]))
