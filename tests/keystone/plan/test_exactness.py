"""The writes of an apply, a forced rollout or a deletion are exactly those that its plan listed."""

import json
import random
import re
from contextlib import suppress

import pytest
from tests.keystone.plan import clouds
from tests.keystone.plan.drift import change_by_hand

from moorage.apiserver.patch import merge_patch
from moorage.app.resources.status import held_change
from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.errors import RefusedError

pytestmark = pytest.mark.slow

GENERATED = re.compile(r"[0-9a-f]{8}(-?[0-9a-f]{4}){3}-?[0-9a-f]{12}")
NAMES = ("corp", "acme")
SEEDS = [*range(12), *(pytest.param(seed, marks=pytest.mark.acceptance) for seed in range(12, 80))]


def random_backends(rng, adopted):
    corp = clouds.ldap(
        filter=rng.choice([clouds.STAFF, None, "(&(ou=staff)(l=north))"]),
        idAttribute=rng.choice(["uid", "uid", "uid", "entryUUID"]),
    )
    acme = clouds.oidc(
        claim=rng.choice(["OIDC-sub", "OIDC-sub", "OIDC-email"]),
        roles=rng.sample(["member", "reader", "missing"], rng.randint(1, 2)),
        identityProviderName=rng.choice(["acme", "acme", "acme", "renamed"]),
    )
    domain = {"description": rng.choice(["one", "two"]), "deletionPolicy": rng.choice(["Retain", "Delete"])}

    return [
        clouds.adopting(backend) if name in adopted else merge_patch(backend, {"spec": {"domain": domain}})
        for name, backend in zip(NAMES, (corp, acme), strict=True)
    ]


class Recording:
    """The cloud's successful writes from now on."""

    def __init__(self, cloud):
        self.cloud = cloud
        self.known = json.dumps([cloud.domains, cloud.federated.groups, cloud.federated.roles])
        cloud.accepted.clear()

    def stable(self, value):
        """An ID that did not exist when the plan was made is different in every run."""
        return json.loads(GENERATED.sub(lambda found: found[0] if found[0] in self.known else "NEW", json.dumps(value)))

    def assert_equals(self, changes):
        writes = [item for item in self.cloud.accepted if item[0] != "GET" and "/auth/" not in item[1]]
        self.cloud.accepted.clear()
        changes = [item for item in changes if item.request]
        planned = self.stable([(item.write.method, f"/v3{item.write.path}", item.write.after) for item in changes])

        for method, path, body in self.stable(writes):
            sent = next(iter((body or {}).values()), {})
            sent.pop("explicit_domain_id", None)
            sent.get("ldap", {}).pop("password", None)

            matches = [
                item for item in planned if item[:2] == [method, path] and sent.items() <= (item[2] or {}).items()
            ]
            assert matches, f"not planned: {method} {path} {sent}"
            planned.remove(matches[0])

        assert planned == []


async def force_rollouts(env):
    for name in NAMES * 3:
        with suppress(RefusedError):
            await env.edit(name, annotations={FORCE_ROLLOUT: held_change(await env.get(name)).revision})
            await env.converge()


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.sample(3)
async def test_a_history_writes_what_was_planned(env, seed):
    rng = random.Random(seed)
    adopted = set()
    for name, add in zip(NAMES, (clouds.add_directory, clouds.add_provider), strict=True):
        if rng.random() < 0.5:
            add(env.cloud)
            adopted |= {name} if rng.random() < 0.85 else set()
    domain_config = rng.choice(["API", "API", "API", "Files"])

    for step in range(3):
        if rng.random() < 0.3 and step:
            env.cloud.bind_password = f"password-{step}"
        manifests = clouds.prerequisites(env.auth_url, domain_config, env.cloud.bind_password)
        manifests += random_backends(rng, adopted)

        recording = Recording(env.cloud)
        plan = await env.plan(manifests, cluster=step > 0)  # before the first apply, the cloud alone suffices
        await env.apply(manifests)
        recording.assert_equals(change for change in plan.changes if not change.held)

        if rng.random() < 0.7:
            await force_rollouts(env)
            recording.assert_equals(change for change in plan.changes if change.held)
        change_by_hand(rng, env.cloud)

    recording = Recording(env.cloud)
    plan = await env.plan(manifests, delete=True)
    for name in NAMES:
        await env.delete(name)
    await env.converge()
    recording.assert_equals(plan.changes)
