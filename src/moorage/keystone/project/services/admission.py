"""Validate the quotas of a project or a class, without connecting to the services."""

import re
from collections.abc import Iterator
from typing import Final

from moorage.core.spelling import did_you_mean
from moorage.keystone.types.project import Quotas, Service
from moorage.keystone.types.project_policy import ProjectPolicy
from moorage.schema.fielderror import FieldError, forbidden, invalid

_MAX_LIMIT: Final = 2**31 - 1

_QUOTA_KEYS: Final[dict[Service, tuple[str, ...]]] = {
    "volume": ("backup_gigabytes", "backups", "gigabytes", "groups", "per_volume_gigabytes", "snapshots", "volumes"),
    "compute": (
        "cores", "injected_file_content_bytes", "injected_file_path_bytes", "injected_files", "instances", "key_pairs",
        "metadata_items", "ram", "server_group_members", "server_groups",
    ),
    "network": (
        "endpoint_group", "firewall_group", "firewall_policy", "firewall_rule", "floatingip", "ikepolicy",
        "ipsec_site_connection", "ipsecpolicy", "network", "port", "rbac_policy", "router", "router_route",
        "security_group", "security_group_rule", "subnet", "subnetpool", "trunk", "vpnservice",
    ),
}  # fmt: skip
"""The keys that Cinder, Nova and Neutron know. The controller also checks each against the running service."""
_PER_VOLUME_TYPE: Final = re.compile(r"(gigabytes|snapshots|volumes)_.+")


def check_quotas(quotas: Quotas, prefix: str = "spec.quotas") -> Iterator[FieldError]:
    for service, limits in quotas.by_service.items():
        for key, limit in limits.items():
            path = f"{prefix}.{service}[{key}]"
            if not _is_known_quota(service, key):
                known = _known_quotas(service)
                hint = did_you_mean(key, known.split(", "))
                yield forbidden(
                    path, f"is not a {service} quota{f'; {hint}' if hint else '.'} The known ones are {known}"
                )
            elif not -1 <= limit <= _MAX_LIMIT:
                yield invalid(path, limit, f"must be from 0 to {_MAX_LIMIT}, or -1 for no limit")


def check_classes(policy: ProjectPolicy | None) -> Iterator[FieldError]:
    classes = (policy.quota_classes if policy else None) or {}
    for name, item in classes.items():
        yield from check_quotas(item.quotas or Quotas(), f"spec.projects.quotaClasses[{name}].quotas")

    defaults = sum(bool(item.default) for item in classes.values())
    if classes and defaults != 1:
        why = f"has {defaults} default classes; write default: true in exactly one, for projects that choose none"
        yield forbidden("spec.projects.quotaClasses", why)


def _is_known_quota(service: Service, key: str) -> bool:
    return key in _QUOTA_KEYS[service] or (service == "volume" and bool(_PER_VOLUME_TYPE.fullmatch(key)))


def _known_quotas(service: Service) -> str:
    per_type = ("gigabytes_TYPE", "snapshots_TYPE", "volumes_TYPE") if service == "volume" else ()
    return ", ".join((*_QUOTA_KEYS[service], *per_type))
