"""The quota keys that Cinder, Nova and Neutron know. The controller also checks each against the running service."""

import re
from typing import Final

from moorage.keystone.types.project import Service

KEYS: Final[dict[Service, tuple[str, ...]]] = {
    "volume": ("backup_gigabytes", "backups", "gigabytes", "groups", "per_volume_gigabytes", "snapshots", "volumes"),
    "compute": ("cores", "instances", "key_pairs", "metadata_items", "ram", "server_group_members", "server_groups"),
    "network": (
        "address_group", "address_scope", "endpoint_group", "firewall_group", "firewall_policy", "firewall_rule",
        "floatingip", "ikepolicy", "ipsec_site_connection", "ipsecpolicy", "network", "port", "rbac_policy", "router",
        "router_routes", "security_group", "security_group_rule", "subnet", "subnetpool", "trunk", "vpnservice",
    ),
}  # fmt: skip

_PER_VOLUME_TYPE: Final = re.compile(r"(gigabytes|snapshots|volumes)_.+")


def is_known(service: Service, key: str) -> bool:
    return key in KEYS[service] or (service == "volume" and bool(_PER_VOLUME_TYPE.fullmatch(key)))


def known_keys(service: Service) -> str:
    per_type = ("gigabytes_TYPE", "snapshots_TYPE", "volumes_TYPE") if service == "volume" else ()
    return ", ".join((*KEYS[service], *per_type))
