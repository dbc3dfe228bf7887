"""Build the NetworkPolicy of a Cinder, with egress to the storage of its backends."""

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from ipaddress import IPv4Network
from typing import Final
from urllib.parse import urlsplit

from moorage.cinder.service.connections.transport import broker_addresses
from moorage.cinder.service.storage.attached import AttachedBackend
from moorage.cinder.service.storage.backup_target import BackupTarget
from moorage.cinder.types.service import PROFILE, Cinder, CinderSpec
from moorage.cinder.workload.pods import MONITOR_PORT
from moorage.core.meta import JsonObject, text_at
from moorage.openstack.workloads import manifests

_CEPH_MONITOR_PORTS: Final = (3300, 6789)
_CEPH_DAEMON_PORTS: Final = range(6800, 7569)
"""The default of `ms_bind_port_min` and `ms_bind_port_max`. Older releases stop at 7300."""
_CEPH_DAEMONS: Final = {"protocol": "TCP", "port": _CEPH_DAEMON_PORTS[0], "endPort": _CEPH_DAEMON_PORTS[-1]}
_GLANCE_PORT = 9292
_NOVA_PORT = 8774
_NFS_PORT: Final = 2049
_NFS3_PORTS: Final = (111, 20048)


@dataclass(frozen=True, slots=True)
class HeldEgress:
    """While a change is tested or held, the pods need the addresses in effect and its Job needs the declared ones."""

    ports: frozenset[int] = frozenset()
    monitors: tuple[str, ...] = ()
    networks: tuple[str, ...] = ()


def ceph_networks(policy: JsonObject | None) -> tuple[str, ...]:
    """Read the networks of the running settings from the policy, because the pods' files do not have them."""
    rules = policy["spec"].get("egress") or () if policy else ()
    ceph_rule: JsonObject = next((rule for rule in rules if _CEPH_DAEMONS in rule.get("ports", ())), {})
    return tuple(text_at(peer, "ipBlock", "cidr") for peer in ceph_rule.get("to", ()))


def network_policy(
    cinder: Cinder,
    backends: Sequence[AttachedBackend],
    backup: BackupTarget | None = None,
    brokers: Sequence[str] = (),
    held: HeldEgress | None = None,
) -> JsonObject | None:
    """Build the policy if one is declared. Deleted backends still count, because their pods may be flushing data.

    Args:
        brokers: the addresses in a transport URL, which the spec does not show.
    """
    spec = cinder.spec
    if spec.network_policy is None:
        return None

    held = held or HeldEgress()
    ports = service_ports(spec, brokers) | held.ports
    for options in {backend.text("nfs", "mountOptions") for backend in backends if backend.text("type") == "NFS"}:
        ports |= nfs_ports(options)
    if backup and backup.nfs:
        ports |= nfs_ports(backup.nfs.mount_options)

    policy = manifests.network_policy(
        cinder.instance, spec.network_policy, ingress=[PROFILE.port], egress=ports, gateway=spec.gateway
    )
    monitor = {"from": [manifests.OPERATOR_PEER], "ports": [{"protocol": "TCP", "port": MONITOR_PORT}]}
    policy["spec"]["ingress"].append(monitor)

    networks = [item for backend in backends for item in backend.texts("rbd", "networks")]
    monitors = [item for backend in backends for item in backend.texts("rbd", "monitors")]
    if target := backup.pool if backup else None:
        networks = [*networks, *target.networks]
        monitors = [*monitors, *target.monitors]
    if cidrs := sorted(filter(_is_canonical, {*networks, *held.networks})):
        policy["spec"]["egress"].insert(2, _ceph_rule(cidrs, {*monitors, *held.monitors}))

    return policy


def service_ports(spec: CinderSpec, brokers: Sequence[str]) -> set[int]:
    ports = manifests.common_egress_ports(spec.database, spec.cache) | {_GLANCE_PORT, _NOVA_PORT}
    ports |= _ports([*broker_addresses(spec.messaging), *brokers])

    barbican = spec.key_manager.barbican.endpoint if spec.key_manager else None
    delegation = spec.delegation.url if spec.delegation else None
    for url in filter(None, (spec.keystone_endpoint, spec.glance_endpoint, barbican, delegation)):
        ports |= _ports([urlsplit(url).netloc]) | ({80} if url.startswith("http://") else set())
    return ports


def _ceph_rule(cidrs: Iterable[str], monitors: Iterable[str]) -> JsonObject:
    single = sorted({*_CEPH_MONITOR_PORTS, *(port for port in _ports(monitors) if port not in _CEPH_DAEMON_PORTS)})
    return {
        "to": [{"ipBlock": {"cidr": cidr}} for cidr in cidrs],
        "ports": [*({"protocol": "TCP", "port": port} for port in single), {**_CEPH_DAEMONS}],
    }


def nfs_ports(mount_options: str) -> set[int]:
    options = dict(option.partition("=")[::2] for option in mount_options.split(","))
    version3 = (options.get("nfsvers") or options.get("vers")) == "3"
    explicit = _ports(f":{options.get(name)}" for name in ("port", "mountport"))
    return {_NFS_PORT, *explicit, *(_NFS3_PORTS if version3 else ())}


def _ports(addresses: Iterable[str]) -> set[int]:
    """The valid ports of `host:port` addresses. An invalid one would make the API server refuse the whole policy."""
    found = (re.search(r":([0-9]{1,5})$", address) for address in addresses)
    return {int(match[1]) for match in found if match and 0 < int(match[1]) < 65536}


def _is_canonical(cidr: str) -> bool:
    try:
        return str(IPv4Network(cidr)) == cidr
    except ValueError:
        return False
