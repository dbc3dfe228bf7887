"""The ways to cut a site's network, and the sequence of cuts that a seed stands for.

Each cut takes the site, the index of etcd's leader, and an index that the seed chose.
"""

import random
from collections.abc import Callable
from typing import NamedTuple

from tests.delegation.partitions.history import NODES, Effect
from tests.real.firewall import Direction

DEFAULT_SEEDS = range(1, 21)


def node_loses_etcd(site, _leader, chosen):
    site.network.cut(site.nodes[chosen].host, site.etcd.client_ports)


def node_loses_replies_from_etcd(site, _leader, chosen):
    """Its writes still arrive, so a request that gets 503 can have been applied."""
    site.network.cut(site.nodes[chosen].host, site.etcd.client_ports, Direction.REPLIES)


def node_loses_keystone(site, _leader, chosen):
    site.network.cut(site.nodes[chosen].host, [site.keystone_port])


def leader_is_isolated(site, leader, _chosen):
    _isolate(site, leader)


def leader_cannot_connect(site, leader, _chosen):
    """The followers' connections to the leader still work."""
    for follower in _others(leader):
        _block(site, leader, follower)


def leader_loses_one_follower(site, leader, chosen):
    follower = _others(leader)[chosen % 2]
    _block(site, leader, follower)
    _block(site, follower, leader)


def leader_and_a_node_are_a_minority(site, leader, chosen):
    _split_off(site, leader, chosen)


def follower_and_a_node_are_a_minority(site, leader, chosen):
    _split_off(site, _others(leader)[chosen % 2], chosen)


def etcd_has_no_quorum(site, leader, _chosen):
    for follower in _others(leader):
        _isolate(site, follower)


def packets_to_etcd_are_lost_at_random(site, _leader, _chosen):
    for node in site.nodes:
        site.network.cut(node.host, site.etcd.client_ports, loss_percent=30)


NODE_CUTS = dict.fromkeys((node_loses_etcd, node_loses_replies_from_etcd, node_loses_keystone), Effect.ONE_NODE_FAILS)
CLUSTER_CUTS = {
    leader_is_isolated: Effect.MEMBER_LOSES_LEADER,
    leader_cannot_connect: Effect.MEMBER_LOSES_LEADER,
    leader_loses_one_follower: Effect.MEMBER_LOSES_LEADER,
    leader_and_a_node_are_a_minority: Effect.MEMBER_LOSES_LEADER,
    follower_and_a_node_are_a_minority: Effect.MEMBER_LOSES_LEADER,
    etcd_has_no_quorum: Effect.ALL_NODES_FAIL,
    packets_to_etcd_are_lost_at_random: Effect.REQUESTS_WAIT,
}


class Episode(NamedTuple):
    cut: Callable
    effect: Effect
    chosen: int
    seconds: float
    """The least duration. A node needs nine seconds to try three silent members."""


def plan_of(seed):
    """Cut off one node, and then disturb etcd twice. Consecutive seeds take the first two cuts in turn."""
    chance = random.Random(seed)
    node_cuts, cluster_cuts = list(NODE_CUTS.items()), list(CLUSTER_CUTS.items())

    cuts = [node_cuts[seed % len(node_cuts)], cluster_cuts[seed % len(cluster_cuts)], chance.choice(cluster_cuts)]
    return [Episode(cut, effect, chance.choice(NODES), chance.uniform(10, 16)) for cut, effect in cuts]


def _others(index):
    return [other for other in NODES if other != index]


def _block(site, member, target):
    site.network.cut(site.etcd.members[member].host, [site.etcd.members[target].peer_port])


def _isolate(site, member):
    for other in _others(member):
        _block(site, member, other)
        _block(site, other, member)


def _split_off(site, member, node):
    """Leave one member and one node on one side of a partition, and the rest on the other."""
    ports = site.etcd.client_ports
    _isolate(site, member)

    site.network.cut(site.nodes[node].host, [ports[other] for other in _others(member)])
    for other in _others(node):
        site.network.cut(site.nodes[other].host, [ports[member]])
