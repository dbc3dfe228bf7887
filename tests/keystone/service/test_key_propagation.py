"""Key rotation waits for the kubelets, which refresh a Secret up to two and a half minutes late, and for tokens."""

from datetime import UTC, datetime, timedelta

import pytest
from tests.keystone.service import given
from tests.keystone.service.harness import api_server, keystone_harness

from moorage.core.meta import Key
from moorage.keystone.service.keys import repository
from moorage.keystone.types.service import KIND
from moorage.openstack.kinds import JOB, SECRET

KUBELET_DELAY = timedelta(seconds=150)
MIGRATE = "keystone-credential-migrate"


@pytest.fixture
async def env(tmp_path):
    async with api_server(tmp_path) as client, keystone_harness(client, "keys") as found:
        await found.drive()
        yield found


async def secret(env, kind):
    return await env.client.get(SECRET, Key(env.namespace, f"keystone-{kind}-keys"))


async def trigger(env, kind):
    """Ask for a rotation, and return the keys afterwards."""
    backdated = {"metadata": {"annotations": {repository.ROTATED_AT: "2020-01-01T00:00:00Z"}}}
    await env.client.patch(SECRET, Key(env.namespace, f"keystone-{kind}-keys"), backdated)
    await env.drive()
    return repository.keys_of(await secret(env, kind))


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["fernet", "credential"])
async def test_a_second_rotation_waits_until_every_pod_has_the_staged_key(env, kind):
    first = await trigger(env, kind)
    assert repository.primary(first) == 2
    env.later = KUBELET_DELAY
    assert await trigger(env, kind) == first
    env.later = repository.PROPAGATION
    await env.drive()
    second = repository.keys_of(await secret(env, kind))
    assert (second["2"], second["3"]) == (first["2"], first["0"])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("spec", "waits"),
    [
        ({}, True),
        ({"fernet": {"maxActiveKeys": 4}}, False),  # no key is dropped
        ({"extraConfig": {"token": {"expiration": "600"}}}, False),
        ({"fernet": {"rotationSchedule": "*/10 * * * *"}}, False),  # admission warns about it
    ],
)
async def test_a_scheduled_rotation_spares_the_tokens_from_before_a_manual_one(env, spec, waits):
    for fields in ({"fernet": {"rotationSchedule": "@weekly"}}, spec):
        await env.client.patch(KIND.resource, env.key, {"spec": fields})
    now = datetime.now(UTC)
    env.later = repository.next_rotation("@weekly", now + timedelta(days=1)) - timedelta(minutes=8) - now
    assert repository.primary(await trigger(env, "fernet")) == 2

    async def primary_after(minutes):
        env.later += timedelta(minutes=minutes)
        await env.drive()
        return repository.primary(repository.keys_of(await secret(env, "fernet")))

    assert await primary_after(15) == (2 if waits else 3)
    if waits:
        assert await primary_after(46) == 3


@pytest.mark.slow
async def test_credentials_are_not_migrated_while_a_pod_may_encrypt_with_the_previous_key(env):
    """The next rotation drops that key, so a credential that is written after the Job would be lost."""
    await trigger(env, "credential")
    env.running = (MIGRATE,)
    for env.later, started in ((KUBELET_DELAY, False), (repository.PROPAGATION, True)):
        await trigger(env, "credential")
        assert (MIGRATE in (await env.state())[JOB.kind]) == started


async def test_keys_that_someone_else_staged_wait_too(env):
    first = await trigger(env, "fernet")
    staged = given.secret("keystone-fernet-keys-rotation", repository.rotate(first, given.key(9), 3))
    staged["metadata"]["annotations"] = {repository.ROTATES: repository.version_of(await secret(env, "fernet"))}
    await env.put(SECRET, staged)
    for env.later, committed in ((KUBELET_DELAY, False), (repository.PROPAGATION, True)):
        await env.drive()
        assert (repository.keys_of(await secret(env, "fernet"))["0"] == given.key(9)) == committed


@pytest.mark.parametrize(
    ("metadata", "written"),
    [
        ({"creationTimestamp": given.NOW}, given.NOW),  # restored under running pods
        ({"annotations": {repository.ROTATED_AT: given.NOW}}, given.NOW),  # rotated by an earlier operator
        ({"annotations": {repository.WRITTEN_AT: "never"}, "creationTimestamp": given.OLD}, "1970-01-01T00:00:00Z"),
        ({"annotations": {repository.WRITTEN_AT: "9999-12-31T23:59:59Z"}}, "9999-12-31T23:54:59.999999Z"),
    ],
)
def test_the_last_change_is_inferred_without_a_usable_record(metadata, written):
    deployment = {"metadata": {"creationTimestamp": given.CREATED}}
    assert repository.propagated_at({"metadata": metadata}, deployment) == given.time(written) + repository.PROPAGATION
