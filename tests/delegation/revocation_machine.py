"""A state machine for the guarantee that an acknowledged revocation is never undone."""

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
from tests.delegation.revocations import (
    KINDS,
    DeletedCredential,
    DeletedGrant,
    DisabledClient,
    Nodes,
    WithdrawnKey,
    create,
)

from moorage.core.errors import RefusedError
from moorage.delegation.recovery import clear_mark, retire_node, store_status

NODE = st.sampled_from("ab")
INDEX = st.integers(0, 7)
CLOCK_ERROR = st.sampled_from([0, -1200, 1200, -3 * 86400, 100 * 86400])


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
        self.start_time = time.time()
        # A frozen clock makes runs repeatable, and gives many changes the same time.
        self.clock = self.stack.enter_context(time_machine.travel(self.start_time, tick=False))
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

    def teardown(self):
        with self.stack:
            self.run(self.nodes.stop())

    @property
    def is_behind(self):
        return self.store.version < self.version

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

    @initialize(cloned=st.booleans(), kinds=st.lists(st.sampled_from(KINDS), min_size=2, max_size=4))
    def set_up(self, cloned, kinds):
        self.run(self.nodes.set_up())
        self.run(self.nodes.start_clone() if cloned else self.nodes.start("b"))
        for kind in kinds:
            self.create("a", kind)
        self.back_up()

    @rule(node=NODE, kind=st.sampled_from(KINDS))
    def create(self, node, kind):
        access = self.run(create(kind, self.change(node)))
        self.accesses.append(access)
        self.store.present |= {access}
        self.run(self.nodes.running[node].update(description=str(self.version)))  # a chain itself is not stored
        self.acknowledge(node)

    @rule(node=NODE, index=INDEX)
    def revoke_or_reinstate(self, node, index):
        service = self.change(node)
        access = pick(self.accesses, index)
        if access in self.store.present - self.revoked:
            self.run(access.revoke(service))
            self.revoked.add(access)
            self.acknowledge(node)
        elif isinstance(access, DisabledClient):
            self.run(access.reinstate(service))
            self.revoked.remove(access)
            self.acknowledge(node)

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
        self.clock.move_to(self.start_time + error)

    @invariant()
    def nodes_match_the_model(self):
        """While the store is current, the other node stays idle, so it may never see a change before it is lost."""
        expected = set() if self.is_behind else self.store.present - self.revoked
        for name in (self.last_writer, *("ab" if self.is_behind else "")):
            if name in self.refused_nodes:
                continue

            node = self.nodes.running[name]
            assert {access for access in self.accesses if self.run(access.works(node))} == expected
            assert self.run(node.request("GET", "/readyz")).status == (503 if self.is_behind else 200)


def run_machine(*, examples, steps, shrink=False):
    """Shrinking a failure takes minutes."""
    phases = [Phase.generate, Phase.shrink] if shrink else [Phase.generate]
    options = settings(
        max_examples=examples, stateful_step_count=steps, phases=phases, suppress_health_check=list(HealthCheck)
    )
    run_state_machine_as_test(RevocationMachine, settings=options)
