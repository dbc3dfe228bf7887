"""Performs a plan on a site. Each episode starts a fault, edits access during it, and repairs it."""

import threading
import time
from contextlib import ExitStack, contextmanager, suppress

from tests.e2e.partitions import rules
from tests.e2e.partitions.history import Disturbance
from tests.e2e.partitions.plan import INITIAL_EDITS, Episode, Exit, Fault
from tests.e2e.partitions.site import Site
from tests.real.firewall import Direction
from tests.real.process import poll

_LOSS_PERCENT = 30
_LEAST_WATCHES = 6
"""One for each kind that a history creates."""
_SILENT_WATCH_SECONDS = 90
"""The manual's minute, and 30 seconds for the reconciles on a busy machine."""
_QUIET_SECONDS = 30
"""The least time between the last repair and the end, in which a new leader can act on a stale cache."""
_STARTING = threading.Semaphore(3)
"""Only its start keeps a history busy. Too many at once would make the leaders of others miss their renewals."""


def perform(site: Site, plan: list[Episode]):
    """Fill `site.history`. If an awaited step never happens, the history ends early and says so."""
    try:
        with _STARTING:
            site.start()
            _edit_and_settle(site, INITIAL_EDITS)

        for episode in plan:
            site.await_ready()
            site.find_leader()
            _EPISODES[episode.fault](site, episode)
    except TimeoutError as error:
        site.history.interruption = f"at {site.now():.0f} s, {error}"

    _await_convergence(site)


def _await_convergence(site):
    def has_converged():
        site.record_end()
        checks = (rules.access_converges, rules.nothing_is_duplicated, rules.every_object_has_an_owner)
        return not site.history.final.unready and not any(any(check(site.history)) for check in checks)

    time.sleep(_QUIET_SECONDS)
    with suppress(TimeoutError):  # the rules report what is still wrong
        poll(has_converged, what="convergence", limit=rules.REPAIR_SECONDS, interval=10)


# --- episodes


def _standby_cut(site, episode):
    with _cut_from_api(site, site.standby, episode.direction):
        _grant_and_remove(site, episode)

    _replace_leader(site, episode.exit)


def _leader_cut(site, episode):
    with _cut_from_api(site, site.leader, episode.direction):
        site.await_takeover()
        _grant_and_remove(site, episode)

    _replace_leader(site, episode.exit)


def _leader_frozen(site, episode):
    with _frozen(site, site.leader):
        site.await_takeover()
        _grant_and_remove(site, episode)

    _replace_leader(site, episode.exit)


def _silent_watches(site, episode):
    _edit_and_settle(site, episode.grants)
    site.find_leader()
    poll(lambda: len(site.leader.idle_api_connections()) >= _LEAST_WATCHES, what="the watches are idle", interval=1)

    with _dropping(site, site.api_firewall, Fault.SILENT_WATCHES.value):
        site.api_firewall.cut_connections(site.leader.host, site.api_ports, site.leader.idle_api_connections())
        site.edit(episode.removals)
        site.await_effect(episode.removals, limit=_SILENT_WATCH_SECONDS)


def _packet_loss(site, episode):
    """The Lease may or may not change hands, and the removals may have to wait for the repair."""
    _edit_and_settle(site, episode.grants)

    with _dropping(site, site.api_firewall, Fault.PACKET_LOSS.value), _lasting(episode.seconds):
        for replica in site.replicas:
            site.api_firewall.cut(replica.host, site.api_ports, episode.direction, _LOSS_PERCENT)
        site.edit(episode.removals)

    site.await_effect(episode.removals)


def _late_packets(site, episode):
    _dropped_at_writes(site, episode, Direction.REQUESTS)


def _lost_replies(site, episode):
    _dropped_at_writes(site, episode, Direction.REPLIES)


def _dropped_at_writes(site, episode, direction):
    with (
        ExitStack() as leader_faults,
        _dropping(site, site.service_firewall, episode.fault.value),
        _lasting(episode.seconds),
    ):
        site.service_firewall.cut_at_http_write(site.leader.host, site.service_ports, direction)
        _grant_unanswered(site, episode, site.service_firewall.cut_writes)

        leader_faults.enter_context(_without_leader(site, episode.exit))
        site.edit(episode.removals)

    _await_late_writes(site, episode)


def _slow_proxy(site, episode):
    with ExitStack() as leader_faults, _holding_writes(site), _lasting(episode.seconds):
        _grant_unanswered(site, episode, site.held_writes)
        for proxy in site.proxies:
            proxy.pass_new_writes()

        leader_faults.enter_context(_without_leader(site, episode.exit))
        site.edit(episode.removals)

    _await_late_writes(site, episode)


_EPISODES = {
    Fault.STANDBY_CUT: _standby_cut,
    Fault.LEADER_CUT: _leader_cut,
    Fault.LEADER_FROZEN: _leader_frozen,
    Fault.SILENT_WATCHES: _silent_watches,
    Fault.PACKET_LOSS: _packet_loss,
    Fault.LATE_PACKETS: _late_packets,
    Fault.SLOW_PROXY: _slow_proxy,
    Fault.LOST_REPLIES: _lost_replies,
}


# --- steps


def _edit_and_settle(site, edits):
    site.edit(edits)
    site.await_effect(edits)
    site.await_ready()


def _grant_and_remove(site, episode):
    """No request is on its way afterwards, so only a stale cache can restore the removed access."""
    with _lasting(episode.seconds):  # from here, because a watch starts to back off with its first lost event
        if episode.grants:
            _edit_and_settle(site, episode.grants)
        _edit_and_settle(site, episode.removals)


def _replace_leader(site, exit):
    with _without_leader(site, exit):
        site.await_takeover()


def _grant_unanswered(site, episode, count_writes):
    site.edit(episode.grants, is_disturbed=True)
    poll(lambda: count_writes() >= len(episode.grants), what="the leader sends a write for each grant", interval=0.3)


def _await_late_writes(site, episode):
    """Let the late writes arrive and be repaired, so that no further edit repairs them by chance."""
    poll(site.has_no_pending_write, what="the late writes arrive or expire", limit=rules.REPAIR_SECONDS, interval=1)
    site.await_effect(episode.grants)


# --- faults


@contextmanager
def _without_leader(site, exit):
    """Take the leader away for the block, unless `exit` is None. It returns as the standby."""
    leader = site.leader
    if exit is None:
        yield
    elif exit is Exit.FREEZE:
        with _frozen(site, leader):
            yield
    elif exit is Exit.CUT:
        with _cut_from_api(site, leader, Direction.BOTH):
            yield
    else:
        with _recorded(site, f"{leader.name} is {exit.value}", lambda: 1):
            if exit is Exit.STOP:
                leader.stop()
            else:
                leader.kill()
            yield
        leader.start()


@contextmanager
def _frozen(site, replica):
    with _recorded(site, f"{replica.name} is frozen", lambda: 1):
        replica.freeze()
        try:
            yield
        finally:
            replica.thaw()


@contextmanager
def _cut_from_api(site, replica, direction):
    description = f"{replica.name} is cut off from the API server ({direction.name.lower()})"
    with _dropping(site, site.api_firewall, description):
        site.api_firewall.cut(replica.host, site.api_ports, direction)
        yield


@contextmanager
def _holding_writes(site):
    with _recorded(site, Fault.SLOW_PROXY.value, site.held_writes), ExitStack() as holds:
        for proxy in site.proxies:
            proxy.hold_writes()
            holds.callback(proxy.release_writes)
        yield


@contextmanager
def _dropping(site, firewall, description):
    """Record the cuts that the block starts, and heal them."""
    try:
        with _recorded(site, description, firewall.dropped_packets):
            yield
    finally:
        firewall.heal()


@contextmanager
def _recorded(site, description, count_hits):
    start = site.now()
    try:
        yield
    finally:
        site.history.disturbances.append(Disturbance(start, site.now(), description, count_hits()))


@contextmanager
def _lasting(seconds):
    """Prolong the block, because a fault's duration decides how far TCP and the operator back off."""
    end = time.monotonic() + seconds
    yield
    time.sleep(max(end - time.monotonic(), 0))
