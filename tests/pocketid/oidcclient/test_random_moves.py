"""Random moves of a client between three instances, with crashes, lost responses and missing groups.

In the end the client exists only on the selected server, or nowhere if it was deleted, and only its stored secret
works.

The suite runs a few fixed seeds. To run more, set MOORAGE_MOVES to their number and MOORAGE_MOVES_OF to any text, which
is the prefix of the seeds.
"""

import base64
import contextlib
import os
import random
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from pathlib import Path

import pytest
from tests.crashpoints import Fence
from tests.fakes.pocketid import Fake, serving

from moorage.core.meta import JsonObject, Key
from moorage.core.outcome import Waiting
from moorage.kube.errors import NotFound
from moorage.kube.resources import SECRETS
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND

from .harness import CALLBACK, INSTANCE_KEY, NAMESPACE, SECRET, Harness, harness
from .tenants import create_in, create_namespaces

pytestmark = pytest.mark.slow

NAMES = (INSTANCE_KEY.name, "second", "third")
SPACES = (NAMESPACE, "team")
SOURCE, VALUE = {"name": "source", "key": "value"}, "prod-value-long-enough-1"
STEPS = (
    *("selects",) * 3,
    *("settles", "time_passes", "selects_nothing"),
    *("response_is_lost",) * 2,
    "group_is_missing",
    "group_is_forgotten",
)
LATER_STEPS = ("key_is_a_plain_users", "key_is_right", "server_is_upgraded")
"""Steps added later. REGRESSION_SEEDS omit them, because they would change the random sequence."""
RUNS = int(os.environ.get("MOORAGE_MOVES", "0"))
SEED_PREFIX = os.environ.get("MOORAGE_MOVES_OF", "")
REGRESSION_SEEDS = ("seed 13", "seed 22", "seed 67", "dec1a74")
"""Seeds that once found a bug."""


@dataclass
class RandomMoves:
    """One client, three servers and the steps taken so far."""

    env: Harness
    fakes: dict[str, Fake]
    urls: dict[str, str]
    rng: random.Random
    key: Key
    kept: bool = False
    declared: bool = False
    steps: tuple[str, ...] = STEPS
    history: list[str] = field(default_factory=list)

    async def edit(self, spec: JsonObject) -> None:
        await self.env.client.patch(KIND.resource, self.key, {"spec": spec})

    async def settle(self) -> None:
        """Reconcile in a newly started operator, which must not requeue immediately forever."""
        outcome = await self.env.settle(self.key)
        assert not (isinstance(outcome, Waiting) and outcome.after == 0.0), "the client is requeued immediately forever"

    async def take_step(self) -> None:
        """Take a random step, then perhaps run the operator, which may crash."""
        step = self.rng.choice(self.steps)
        self.history.append(step)
        await getattr(self, step)()
        if self.rng.random() < 0.35:
            allowed = self.rng.randint(0, 7)
            self.history.append(f"dies after {allowed} writes")
            await self.env.run_until_crash(Fence(allowed), self.key)
        elif self.rng.random() < 0.8:
            self.history.append("settles")
            await self.settle()

    async def selects(self, to: str = "") -> None:
        to = to or self.rng.choice(NAMES)
        self.history.append(to)
        await self.edit({"instanceSelector": {"matchLabels": {"at": to}}})

    async def selects_nothing(self) -> None:
        await self.edit({"instanceSelector": {"matchLabels": {"at": "nowhere"}}})

    async def settles(self) -> None:
        await self.settle()

    async def time_passes(self, minutes: int = 40) -> None:
        self.env.advance(minutes=minutes)
        for fake in self.fakes.values():
            fake.clock.offset = self.env.fake.clock.offset

    async def response_is_lost(self) -> None:
        how, method = self.rng.choice(("drop_after", "drop_before")), self.rng.choice(("POST", "DELETE", "UPDATE"))
        self.fakes[self.rng.choice(NAMES)].faults.add(how, method=method, times=1)

    async def group_is_missing(self) -> None:
        await self.edit({"allowedUserGroups": [{"name": "absent"}]})

    async def group_is_forgotten(self) -> None:
        await self.edit({"allowedUserGroups": None})

    async def key_is_a_plain_users(self) -> None:
        """Replace the instances' shared API key with a non-administrator's."""
        await self._key(self.fakes[self.rng.choice(NAMES)].plain_key())

    async def key_is_right(self) -> None:
        await self._key(self.env.fake.api_key)

    async def _key(self, token: str) -> None:
        await self.env.set_secret("pocketid-key", token=token)
        await self.reconcile_instances()

    async def server_is_upgraded(self) -> None:
        self.fakes[self.rng.choice(NAMES)].at_least("2.17.0")
        await self.reconcile_instances()

    async def reconcile_instances(self) -> None:
        """Reconcile all instances."""
        for name in NAMES:
            await self.env.reconcile_instance(Key(NAMESPACE, name))

    # --- final checks

    async def finish(self) -> None:
        """Clear all faults, let hours pass and check the final state."""
        for fake in self.fakes.values():
            fake.faults.clear()
        end, deleted = self.rng.choice(NAMES), self.rng.random() < 0.3
        self.history.append("deleted" if deleted else "stays")
        await self.group_is_forgotten()
        await self.key_is_right()
        await self.selects(end)
        if deleted:
            await self.env.client.delete(KIND.resource, self.key)
        for _ in range(3):
            if await self.env.exists(self.key):
                await self.settle()
            await self.time_passes(120)
        clients = {name: len(fake.store.clients) for name, fake in self.fakes.items()}
        for name in self.orphaned():
            clients[name] -= 1
        if deleted:
            assert not await self.env.exists(self.key), "the resource is not deleted"
            assert sum(clients.values()) == 0, f"clients are left: {clients}"
            return
        (ready,) = (await self.env.client.get(KIND.resource, self.key))["status"]["conditions"]
        assert ready["reason"] == "Reconciled", ready["message"]
        assert clients == {name: int(name == end) for name in NAMES}
        await self.assert_secret_works(end)

    def orphaned(self) -> set[str]:
        """Return the servers on which a tenant's client with a declared ID was reported as orphaned (ADR 0020)."""
        if self.key.namespace == NAMESPACE or not self.declared:
            return set()
        messages = [event.message for event in self.env.events if event.reason == "ClientOrphaned"]
        return {name for name, url in self.urls.items() if any(f" at {url} " in message for message in messages)}

    async def assert_secret_works(self, at: str) -> None:
        """Assert that the stored secret works, and that no other does unless secrets are managed externally."""
        found = await self.credentials()
        fake, id = self.fakes[at], found["client_id"]
        assert found["issuer_url"].startswith(self.urls[at])
        working = {value for value in (*fake.issued_secrets.get(id, ()), VALUE) if fake.authenticates(id, value)}
        assert found.get("client_secret") in working
        assert self.kept or len(working) == 1

    async def credentials(self) -> dict[str, str]:
        with contextlib.suppress(NotFound):
            secret = await self.env.client.get(SECRETS, Key(self.key.namespace, SECRET))
            return {name: base64.b64decode(text).decode() for name, text in secret["data"].items()}
        return {}


@contextlib.asynccontextmanager
async def random_moves(folder: Path, rng: random.Random) -> AsyncIterator[RandomMoves]:
    """Create a client with a random spec on the first instance, in a trusted or a tenant namespace."""
    async with contextlib.AsyncExitStack() as stack:
        env = await stack.enter_async_context(harness(folder))
        fakes, urls = {NAMES[0]: env.fake}, {NAMES[0]: env.url}
        for name in NAMES[1:]:
            fakes[name] = Fake(api_key=env.fake.api_key)
            urls[name] = await stack.enter_async_context(serving(fakes[name]))
            await env.create_instance(name, urls[name])
        for name in NAMES:
            await env.client.patch(INSTANCE.resource, Key(NAMESPACE, name), {"metadata": {"labels": {"at": name}}})
            await env.reconcile_instance(Key(NAMESPACE, name))
        await create_namespaces(env, SPACES[1])
        moves = RandomMoves(env, fakes, urls, rng, Key(rng.choice(SPACES), "wiki"))
        spec: JsonObject = {"clientID": "wiki-app"} if rng.random() < 0.6 else {}
        spec |= rng.choice(({}, {"secret": {"storeClientSecret": False}}, {"clientSecretRef": SOURCE}))
        moves.kept, moves.declared = "secret" in spec, "clientID" in spec
        spec |= {"clientSecretOverlap": "1h"} if rng.random() < 0.3 else {}
        moves.history.append(f"{moves.key.namespace} {spec}")
        secret = {
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"name": "source", "namespace": moves.key.namespace},
        }
        await env.client.create(SECRETS, {**secret, "stringData": {"value": VALUE}})
        at = {"instanceSelector": {"matchLabels": {"at": NAMES[0]}}}
        await create_in(env, moves.key.namespace, KIND, moves.key.name, {"callbackUrls": [CALLBACK], **at, **spec})
        await moves.settle()
        yield moves


@pytest.mark.case("PIDX2", "PIDX3", "PIDX14")
@pytest.mark.timeout(900)
@pytest.mark.parametrize("seed", [f"{SEED_PREFIX}{number}" for number in range(RUNS)] or REGRESSION_SEEDS)
async def test_random_moves_end_with_one_client_and_a_working_secret(tmp_path: Path, seed: str) -> None:
    rng = random.Random(seed)
    async with random_moves(tmp_path, rng) as moves:
        moves.steps = STEPS if seed in REGRESSION_SEEDS else (*STEPS, *LATER_STEPS)
        try:
            for _ in range(rng.randint(3, 8)):
                await moves.take_step()
            await moves.finish()
        except (AssertionError, LookupError) as error:
            raise AssertionError("\n".join([*moves.history, str(error)])) from error
