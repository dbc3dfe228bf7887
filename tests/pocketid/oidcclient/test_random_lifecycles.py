"""Random client lifecycles: edits, restarts, crashes, lost responses, moves and elapsed time.

Whenever the client has converged, its stored secret works, no replaced secret works beyond its overlap, and the client
exists only on the selected server.

The suite runs a few fixed seeds. To run more, set MOORAGE_LIVES to their number and MOORAGE_LIVES_OF to any text, which
is the prefix of the seeds.
"""

import asyncio
import contextlib
import os
import random
import tempfile
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, rule
from tests.crashpoints import Fence
from tests.fakes.pocketid import Fake, serving

from moorage.core.meta import JsonObject, Key
from moorage.kube.errors import NotFound
from moorage.kube.resources import SECRETS
from moorage.pocketid.oidcclient.credentials.status import GENERATED_LENGTH
from moorage.pocketid.types.instance import KIND as INSTANCE

from .harness import INSTANCE_KEY, NAMESPACE, SECRET, Harness, harness

pytestmark = pytest.mark.slow

MARK = "pocketid.internal/client-secret-mark"
REF = {"name": "source", "key": "value"}
LONG = "prod-declared-value-that-is-long-enough-for-a-digest"
VALUES = ("prod-declared-value-0001", "prod-declared-value-0002", "test-declared-value-0001", f"{LONG}-1", f"{LONG}-2")
MODES: dict[str, JsonObject] = {
    "own": {"clientSecretRef": None, "secret": None},
    "kept": {"clientSecretRef": None, "secret": {"storeClientSecret": False, "enabled": None}},
    "off": {"clientSecretRef": None, "secret": {"enabled": False, "storeClientSecret": None}},
    "declared": {"clientSecretRef": REF, "secret": None},
    "declared-kept": {"clientSecretRef": REF, "secret": {"storeClientSecret": False, "enabled": None}},
    "declared-off": {"clientSecretRef": REF, "secret": {"enabled": False, "storeClientSecret": None}},
}
STEPS: list[tuple[str, tuple[Any, ...]]] = [
    *(("changes_mode", (how,)) for how in sorted(MODES)),
    *(("has_an_overlap", (overlap,)) for overlap in (False, True)),
    *(("declares", (value,)) for value in VALUES),
    *(("selects", (name,)) for name in (INSTANCE_KEY.name, "other")),
    *(("edits_the_secret", (edit,)) for edit in ("cut", "junk", "no mark", "cut without mark", "no key", "deleted")),
    *(("deletes_a_secret_at_the_server", (which,)) for which in range(2)),
    *(("time_passes", (minutes,)) for minutes in (20, 50, 70)),
    *(("response_is_lost", (kind, path)) for kind in ("drop_after", "status") for path in ("*/secrets", "clients/*")),
    *(("operator_dies", (writes,)) for writes in range(6)),
    *(
        (name, ())
        for name in (
            "source_is_touched",
            "source_is_touched_for_a_day",
            "requests_regeneration",
            "deletes_the_client_at_the_server",
            "reconciles_once",
            "overlaps_end",
        )
    ),
]
RUNS = int(os.environ.get("MOORAGE_LIVES", "0"))
SEED_PREFIX = os.environ.get("MOORAGE_LIVES_OF", "")


class ClientLifecycle(RuleBasedStateMachine):
    """One client and two servers. `current` is the secret at the last convergence, and `replaced` the earlier ones."""

    def __init__(self) -> None:
        super().__init__()
        self.runner, self.stack = asyncio.Runner(), contextlib.AsyncExitStack()
        self.how, self.overlap, self.declared = "own", False, VALUES[0]
        self.current, self.replaced, self.touched = "", set[str](), False

    def run(self, work: Any) -> Any:
        """Run a coroutine in the servers' event loop."""
        return self.runner.run(work)

    @initialize(how=st.sampled_from(sorted(MODES)), overlap=st.booleans())
    def create(self, how: str, overlap: bool) -> None:
        self.how, self.overlap = how, overlap
        self.run(self._create())
        self.check_converged()

    async def _create(self) -> None:
        folder = Path(self.stack.enter_context(tempfile.TemporaryDirectory()))
        self.env: Harness = await self.stack.enter_async_context(harness(folder))
        self.other = Fake(api_key=self.env.fake.api_key)
        await self.env.create_instance("other", await self.stack.enter_async_context(serving(self.other)))
        for name in (INSTANCE_KEY.name, "other"):
            key, labels = Key(NAMESPACE, name), {"metadata": {"labels": {"at": name}}}
            await self.env.client.patch(INSTANCE.resource, key, labels)
            await self.env.reconcile_instance(key)
        await self.env.set_secret("source", value=self.declared)
        spec = {name: value for name, value in MODES[self.how].items() if value is not None}
        spec |= {"clientSecretOverlap": "1h"} if self.overlap else {}
        await self.env.create(instanceSelector={"matchLabels": {"at": INSTANCE_KEY.name}}, **spec)

    def teardown(self) -> None:
        """Check the invariants once more."""
        try:
            if hasattr(self, "env"):
                self.check_converged()
                self.overlaps_end()
        finally:
            self.close()

    def close(self) -> None:
        self.run(self.stack.aclose())
        self.runner.close()

    @property
    def fakes(self) -> tuple[Fake, Fake]:
        return self.env.fake, self.other

    @rule(step=st.sampled_from(STEPS), settles=st.booleans())
    def take_step(self, step: tuple[str, Any], settles: bool) -> None:
        """A single rule for all steps, so that Hypothesis enables every step in every run."""
        name, args = step
        getattr(self, name)(*args)
        if settles:
            self.check_converged()

    # --- user actions

    @rule(how=st.sampled_from(sorted(MODES)))
    def changes_mode(self, how: str) -> None:
        self.how = how
        self.run(self.env.edit(**MODES[how]))

    def has_an_overlap(self, overlap: bool) -> None:
        self.overlap = overlap
        self.run(self.env.edit(clientSecretOverlap="1h" if overlap else None))

    def declares(self, value: str) -> None:
        self.declared = value
        self.run(self.env.set_secret("source", value=value))

    def source_is_touched(self) -> None:
        note = {"metadata": {"annotations": {"touched": str(self.env.now())}}}
        self.run(self.env.client.patch(SECRETS, Key(NAMESPACE, "source"), note))

    def source_is_touched_for_a_day(self) -> None:
        """Create more revisions than a client can have secrets, restarting the operator each time."""
        for _ in range(22):
            self.time_passes(2)
            self.source_is_touched()
            self.run(self.env.reconcile_once())

    def requests_regeneration(self) -> None:
        self.run(self.env.annotate(regenerate_client_secret="true"))

    def selects(self, to: str) -> None:
        self.run(self.env.edit(instanceSelector={"matchLabels": {"at": to}}))

    def edits_the_secret(self, edit: str) -> None:
        self.touched = True
        self.run(self._edited(edit))

    async def _edited(self, edit: str) -> None:
        found, key = await self.env.credentials(), Key(NAMESPACE, SECRET)
        value = found.get("client_secret")
        if value is None:
            return
        if edit == "deleted":
            with contextlib.suppress(NotFound):
                await self.env.client.delete(SECRETS, key)
            return
        if edit == "cut without mark" and len(value) < GENERATED_LENGTH:
            return  # undetectable, as the status has no digest of a declared value (ADR 0020)
        if edit == "no key":
            await self.env.client.patch(SECRETS, key, {"data": {"client_secret": None}})
        if edit.startswith(("cut", "junk")):
            await self.env.set_secret(
                SECRET, client_secret=value[:18] if edit.startswith("cut") else "junk" + value[4:]
            )
        if edit.endswith("mark"):
            await self.env.client.patch(SECRETS, key, {"metadata": {"annotations": {MARK: None}}})

    def deletes_a_secret_at_the_server(self, which: int) -> None:
        self.touched = True
        for fake in self.fakes:
            for client in fake.store.clients.values():
                del client.secrets[which : which + 1]

    def deletes_the_client_at_the_server(self) -> None:
        self.touched = True
        for fake in self.fakes:
            for id in list(fake.store.clients):
                fake.store.delete_client(id)

    # --- time and faults

    def time_passes(self, minutes: int) -> None:
        self.env.advance(minutes=minutes)
        self.other.clock.offset = self.env.fake.clock.offset

    def response_is_lost(self, kind: Any, path: str) -> None:
        for fake in self.fakes:
            fake.faults.add(kind, method="POST" if path.endswith("s") else "DELETE", path=path, status=503)

    def reconciles_once(self) -> None:
        self.run(self.env.reconcile_once())

    def operator_dies(self, writes: int) -> None:
        self.run(self.env.run_until_crash(Fence(writes)))

    # --- invariants

    def check_converged(self) -> None:
        self.run(self._check_converged())

    def overlaps_end(self) -> None:
        self.run(self._check_converged())
        self.time_passes(70)
        self.run(self._check_converged(late=True))

    async def _check_converged(self, *, late: bool = False) -> None:
        for fake in self.fakes:
            fake.faults.clear()
        await self.env.settle()
        ready, message = await self.env.ready_status()
        assert ready == "True/Reconciled", message
        status, stored = await self.env.status(), (await self.env.credentials()).get("client_secret")
        home = self.fakes[status["instance"]["name"] == "other"]
        away = self.fakes[status["instance"]["name"] != "other"]
        assert (len(home.store.clients), len(away.store.clients)) == (1, 0), "the client is on the wrong server"
        (row,) = home.store.clients.values()
        works = {value for value in home.issued_secrets.get(row.id, ()) if home.authenticates(row.id, value)}
        self._check_secrets(works, stored, late=late)
        before = len(home.journal.writes())
        await self.env.reconcile_once()
        assert len(home.journal.writes()) == before, "a second reconcile writes"

    def _check_secrets(self, works: set[str], stored: str | None, *, late: bool) -> None:
        managed = self.how not in ("kept", "off")
        if self.how.startswith("declared"):
            assert self.declared in works, "the declared secret does not work"
            assert stored in (None, self.declared)
            assert (stored is None) == (self.how != "declared")
        elif self.how == "own" or (stored is not None and not self.touched):
            assert stored in works, "the stored secret does not work"
        current = self.declared if self.how.startswith("declared") else stored or ""
        if managed:
            if self.current not in ("", current):
                self.replaced.add(self.current)
            self.current, self.touched = current, False
            self.replaced.discard(current)
        if late or not self.overlap:
            assert not works & self.replaced, "a replaced secret works"
            assert not managed or works == {current}, "an unknown secret works"


@pytest.mark.case("PIDX1", "PIDX2", "PIDX14", "P5")
@pytest.mark.timeout(900)
@pytest.mark.parametrize("seed", range(RUNS or 3))
def test_random_lifecycle_keeps_only_the_current_secret_working(seed: int) -> None:
    rng, history = random.Random(f"{SEED_PREFIX}{seed}"), []
    lifecycle = ClientLifecycle()
    try:
        how, overlap = rng.choice(sorted(MODES)), rng.random() < 0.5
        history.append(f"create({how!r}, {overlap})")
        lifecycle.create(how=how, overlap=overlap)
        for _ in range(25 if RUNS else 12):
            step, settles = rng.choice(STEPS), rng.random() < 0.5
            history.append(f"{step[0]}{step[1]}{', settled' if settles else ''}")
            lifecycle.take_step(step=step, settles=settles)
        lifecycle.check_converged()
        lifecycle.overlaps_end()
    except AssertionError as error:
        raise AssertionError("\n".join([*history, str(error)])) from error
    finally:
        lifecycle.close()


if RUNS:  # Hypothesis shrinks failures, but finds fewer in the same time
    TestClientLifecycle = ClientLifecycle.TestCase
    TestClientLifecycle.settings = settings(
        max_examples=RUNS, stateful_step_count=30, suppress_health_check=list(HealthCheck), database=None
    )
    TestClientLifecycle.pytestmark = [pytest.mark.timeout(0)]
