"""A state machine for the guarantees that a revocation reaches every API in time, and is never undone."""

import asyncio
import tempfile
import time
from contextlib import ExitStack
from dataclasses import dataclass, replace
from pathlib import Path

import pytest
import time_machine
from hypothesis import HealthCheck, Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule, run_state_machine_as_test
from tests.delegation.bounds import KEYSTONE_BOUND, NEW_KEY_BOUND, OUTAGE_BOUND, SERVICE_BOUND
from tests.delegation.revocation_bounds import Call, Revocation, Token, broken_rules
from tests.delegation.revocations import (
    KEYSTONE_KINDS,
    KINDS,
    DeletedCredential,
    DeletedGrant,
    DisabledClient,
    KeystoneChange,
    Nodes,
    PausedGrant,
    WithdrawnKey,
    create,
)
from tests.delegation.workers import Clock, Worker

from moorage.core.errors import RefusedError
from moorage.delegation.recovery import clear_mark, retire_node, store_status

NODE = st.sampled_from("ab")
INDEX = st.integers(0, 7)
CLOCK_ERROR = st.sampled_from([0, -1200, 1200, -3 * 86400, 100 * 86400])
KIND = st.sampled_from(KINDS + KEYSTONE_KINDS)
WORKERS = ("warm", "idle", "restarted", "forked")
"""The warm worker gets every token after every step. The forked one is a new child of the idle one each time."""
PAUSE = st.sampled_from([SERVICE_BOUND + 0.1, KEYSTONE_BOUND + 0.1, OUTAGE_BOUND + 0.1, 0.4, 3.4, 46])
"""Just over each bound, and times at which a node reuses its list or a worker refreshes in the background."""
KEPT_TOKENS = 2
"""Per access."""


@dataclass
class Content:
    """The model of a store, a snapshot or a backup."""

    version: int = 0
    present: frozenset = frozenset()
    lost_nodes: tuple = ()
    """The names of the nodes that lost their disk and are still registered."""


def pick(items, index):
    return items[index % len(items)]


class RevocationMachine(RuleBasedStateMachine):
    """Access works if it is present and not revoked. Nothing works while the store is behind the latest version."""

    def __init__(self):
        super().__init__()
        self.stack = ExitStack()
        self.nodes = Nodes(Path(self.stack.enter_context(tempfile.TemporaryDirectory())))
        # A frozen clock makes runs repeatable, and gives many changes the same time.
        traveller = self.stack.enter_context(time_machine.travel(time.time(), tick=False))
        self.clock = Clock(traveller, self.stack.enter_context(pytest.MonkeyPatch.context()))
        self.run = self.stack.enter_context(asyncio.Runner()).run

        self.accesses = []
        self.revoked = set()
        self.store = Content()
        self.version = 0
        self.last_writer = "a"
        self.restored_version = 0
        self.refused_nodes = set()
        self.backups = []
        self.snapshots = []

        self.revoked_in_keystone = set()
        self.tokens = {}
        self.is_cut_off = False
        self.workers = {name: Worker(name, self.clock, self.node_for_workers) for name in WORKERS[:-1]}

    def teardown(self):
        with self.stack:
            for worker in self.workers.values():
                self.run(worker.stop())
            self.run(self.nodes.stop())

    @property
    def is_behind(self):
        return self.store.version < self.version

    @property
    def working(self):
        """The access that works on a current store."""
        ended = self.revoked | self.revoked_in_keystone
        return [access for access in self.accesses if access in self.store.present - ended]

    def node_for_workers(self):
        """Leave the other node idle while the store is current. Prefer it afterwards, because it may be stale."""
        other = "ab".replace(self.last_writer, "")
        preferred = (other, self.last_writer) if self.is_behind else (self.last_writer, other)
        started = [name for name in preferred if name not in self.refused_nodes]
        return self.nodes.running[started[0]] if started and not self.is_cut_off else None

    def change(self, node):
        """Return the node for the next change, after the documented recovery if that is needed."""
        if self.is_behind:
            if node not in self.refused_nodes:
                assert self.run(self.nodes.running[node].register("refused")).status == 503
            self.back_up()
            self.restore(-1)
        return self.nodes.running[node]

    def acknowledge(self, node):
        self.version += 1
        self.store.version = self.version
        self.last_writer = node

    @initialize(cloned=st.booleans(), kinds=st.lists(KIND, min_size=2, max_size=4))
    def set_up(self, cloned, kinds):
        for worker in self.workers.values():
            self.run(worker.start())
        self.run(self.nodes.set_up())
        self.run(self.nodes.start_clone() if cloned else self.nodes.start("b"))
        for kind in kinds:
            self.create("a", kind)
        self.back_up()
        self.present_tokens(self.workers["idle"])

    @rule(node=NODE, kind=KIND)
    def create(self, node, kind):
        access = self.run(create(kind, self.change(node)))
        self.accesses.append(access)
        self.store.present |= {access}
        self.run(self.nodes.running[node].update(description=str(self.version)))  # a chain itself is not stored
        self.acknowledge(node)
        self.issue_token(access)

    @rule(node=NODE, index=INDEX, pause=st.just(0) | PAUSE)
    def revoke_or_reinstate(self, node, index, pause=0):
        service = self.change(node)
        access = pick(self.accesses, index)
        is_in_keystone = isinstance(access, KeystoneChange)
        revoked = self.revoked_in_keystone if is_in_keystone else self.revoked

        if access in self.working:
            self.run(access.revoke(service))
            revoked.add(access)
            self.end_tokens(access, "access", access.bound)
        elif access in revoked and isinstance(access, DisabledClient | KeystoneChange):
            # A token's issue time is in whole seconds, so a check of the same second would narrow the next token too.
            self.clock.advance(1)
            self.run(access.reinstate(service))
            revoked.remove(access)
            self.reinstate_tokens(access)
        else:
            return

        if not is_in_keystone:
            self.acknowledge(node)
        self.clock.advance(pause)

    @rule()
    def back_up(self):
        self.backups.append((self.run(self.nodes.back_up()), replace(self.store)))
        self.snapshots.append((self.nodes.snapshot(), replace(self.store)))

    @rule(index=INDEX)
    def restore(self, index):
        path, backup = pick(self.backups, index)
        with pytest.raises(RefusedError):
            self.run(self.nodes.restore(path, "a", retire_nodes=backup.lost_nodes))
        replayed = self.run(self.nodes.restore(path, "ab", retire_nodes=backup.lost_nodes))

        lost = {access for access in self.accesses if isinstance(access, DeletedGrant)} - backup.present
        listed = {grant.grant_id for grant in replayed.lost_grants}
        needed = {access for access in lost if access not in self.revoked or isinstance(access, DeletedCredential)}
        assert {access.grant["id"] for access in needed & self.store.present} <= listed
        assert listed <= {access.grant["id"] for access in needed}
        assert replayed.uncertain_clients == []

        self.store.present = frozenset(self.accesses) - lost
        self.revoked |= {access for access in self.accesses if isinstance(access, WithdrawnKey)}
        self.store.lost_nodes = ()
        self.acknowledge("a")
        self.restored_version = self.version
        for node in "ab":
            self.restart(node)

        for access in self.accesses:
            self.end_tokens(access, "key", SERVICE_BOUND)  # a restore replaces every signing key
        self.clock.advance(NEW_KEY_BOUND)

    @rule(index=INDEX, stopped=st.sampled_from(["", "a", "b", "ab"]))
    def roll_back(self, index, stopped):
        path, snapshot = pick(self.snapshots, index)
        self.run(self.nodes.stop(stopped))
        self.nodes.roll_back(path)
        self.store = replace(snapshot)
        for node in sorted({*stopped, *self.refused_nodes}):
            self.restart(node)

    @rule(node=NODE)
    def restart(self, node):
        if self.store.version >= self.restored_version:
            self.run(self.nodes.start(node))
            self.refused_nodes.discard(node)
            return

        with pytest.raises(RefusedError, match="another store"):
            self.run(self.nodes.start(node))
        self.refused_nodes.add(node)

    @rule(rehearse=st.booleans())
    def start_foreign_node(self, rehearse):
        self.run(self.nodes.try_out_spare(rehearse=rehearse))
        with pytest.raises(RefusedError, match="another store"):
            self.run(self.nodes.start("s"))

    @rule(node=NODE)
    def clear_mark(self, node):
        """The operator ignores every node, and still cannot clear a real rollback."""
        config = self.nodes.configs[node]

        async def clear():
            return await clear_mark(config, [each.identity.name for each in (await store_status(config)).nodes])

        if self.is_behind:
            with pytest.raises(RefusedError):
                self.run(clear())
            return

        self.run(self.nodes.try_out_spare(has_id=False))
        self.run(self.nodes.start("s"))
        self.run(self.nodes.stop("s"))
        assert self.run(clear())
        self.acknowledge(node)

    @rule(node=NODE, index=INDEX, retire=st.booleans())
    def lose_disk(self, node, index, retire):
        """Only later backups are complete. An earlier one, which lacks a change of the lost node, is refused."""
        self.create(node, DeletedGrant)
        lost = self.run(self.nodes.lose_disk(node))
        if retire:
            self.run(retire_node(self.nodes.configs[node], lost))
            self.acknowledge(node)
        else:
            self.store.lost_nodes += (lost,)

        path, backup = pick(self.backups, index)
        with pytest.raises(RefusedError, match="at least"):
            self.run(self.nodes.restore(path, "ab", retire_nodes=[lost, *backup.lost_nodes]))

        for name in "ab":
            self.restart(name)
        self.backups.clear()
        self.snapshots.clear()
        self.back_up()

    @rule(error=CLOCK_ERROR)
    def step_clock(self, error):
        self.clock.set_error(error)

    @rule(pause=PAUSE, worker=st.sampled_from(WORKERS), is_cut_off=st.sampled_from([False, False, True]))
    def call_api(self, pause, worker, is_cut_off):
        """Let time pass, and then send every token to a worker. An outage lasts until this rule ends it."""
        self.is_cut_off = is_cut_off
        self.clock.advance(pause)
        self.refusals_of(worker)

    def refusals_of(self, worker):
        if worker == "forked":
            with self.workers["idle"].forked():
                return self.present_tokens(self.workers["idle"])

        if worker == "restarted":
            self.workers[worker].restart()
        return self.present_tokens(self.workers[worker])

    def issue_token(self, access):
        if access.bound is None:
            return

        issued = self.run(access.issue(self.nodes.running[self.last_writer]))
        token = Token(access, issued.text, issued.claims, self.clock.error)
        self.tokens[access] = [*self.tokens.get(access, ()), token][-KEPT_TOKENS:]

    def end_tokens(self, access, subject, bound):
        for token in self.tokens.get(access, ()):
            token.revocations.setdefault(subject, Revocation(self.clock.elapsed, bound))

    def reinstate_tokens(self, access):
        """A change in Keystone can take the longer bound, because the service may not notice it."""
        bound = KEYSTONE_BOUND if isinstance(access, KeystoneChange) else SERVICE_BOUND
        for token in self.tokens[access]:
            token.revocations.pop("access")
            token.reinstated_by = self.clock.elapsed + bound
            for worker in self.workers.values():
                worker.refused.discard(token)

    def renew_tokens(self):
        """Replace a token that has expired or lost its key, or that workers may still take for revoked."""
        for access in self.working:
            valid = [token for token in self.tokens.get(access, ()) if not token.revocations]
            if not any(token.is_current(self.clock) and not token.was_reinstated for token in valid):
                self.issue_token(access)

    def present_tokens(self, worker):
        """Judge the response to every token, and return the tokens that the worker has refused."""
        is_outage = self.is_cut_off or self.is_behind or worker.has_just_failed
        for token in [token for tokens in self.tokens.values() for token in tokens if token.is_current(self.clock)]:
            call = Call(worker, token, self.clock.elapsed, is_outage, *self.run(worker.call(token.text)))
            broken = broken_rules(call)
            assert not broken, f"the {worker} broke {', '.join(broken)}: {call}"

            if token.revocations and not call.is_accepted and call.status != 503:
                worker.refused.add(token)

        return worker.refused

    @invariant()
    def nodes_and_workers_match_the_model(self):
        self.nodes_match_the_model()
        if not self.is_behind:
            self.renew_tokens()
        self.present_tokens(self.workers["warm"])

    def nodes_match_the_model(self):
        """While the store is current, the other node stays idle, so it may never see a change before it is lost."""
        expected = set() if self.is_behind else set(self.working)
        # A redemption would show the service what only Keystone knows.
        hidden = {access for access in self.revoked_in_keystone if not isinstance(access, PausedGrant)}
        tried = [access for access in self.accesses if access not in hidden]

        for name in (self.last_writer, *("ab" if self.is_behind else "")):
            if name in self.refused_nodes:
                continue

            node = self.nodes.running[name]
            assert {access for access in tried if self.run(access.works(node))} == expected
            assert self.run(node.request("GET", "/readyz")).status == (503 if self.is_behind else 200)


def run_machine(*, examples, steps, shrink=False):
    """Shrinking a failure takes minutes."""
    phases = [Phase.generate, Phase.shrink] if shrink else [Phase.generate]
    options = settings(
        max_examples=examples, stateful_step_count=steps, phases=phases, suppress_health_check=list(HealthCheck)
    )
    run_state_machine_as_test(RevocationMachine, settings=options)
