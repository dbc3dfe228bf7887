"""Keep the NetworkPolicy open for the servers and storage of a change that is tested or held."""

from moorage.cinder import ceph
from moorage.cinder.service.in_effect.connections import brokers_of
from moorage.cinder.service.manifests.network import HeldEgress, ceph_networks, nfs_ports, service_ports
from moorage.cinder.service.state import CinderState
from moorage.cinder.service.storage.access import storage_access
from moorage.openstack.kinds import NETWORK_POLICY


def held_egress(state: CinderState) -> HeldEgress:
    ports = service_ports(state.declared.spec, brokers_of(state.trials.broker.declared))
    access = state.access or storage_access(state.backends, state.mounted)
    for options in set(access.exports.values()):
        ports |= nfs_ports(options)

    configs = {files.get("ceph.conf", b"") for files in state.mounted.values()}
    monitors = [item for config in configs for item in ceph.monitors_in(config.decode(errors="replace"))]

    backup = state.held_backup.target if state.held_backup else None
    if backup and backup.nfs:
        ports |= nfs_ports(backup.nfs.mount_options)
    if backup and backup.pool:
        monitors += backup.pool.monitors

    declared = {item for backend in state.backends for item in backend.texts("rbd", "monitors")}
    is_leaving_monitors = bool(backup and backup.pool) or not declared.issuperset(monitors)
    networks = ceph_networks(state.owned(NETWORK_POLICY)) if is_leaving_monitors else ()
    return HeldEgress(frozenset(ports), tuple(monitors), networks)
