"""ServiceUp and the key test of a real Cinder, while Ceph and the broker change under it."""

import time

import pytest
from tests.e2e.cinder.deployment import BACKEND, CINDER, deployed, session
from tests.e2e.cloud import condition, holds
from tests.real.process import poll
from tests.waiting import until

from moorage.kube import resources

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1800)]
NAME = "watched"
"""The backend, its pool and its Ceph user."""
WRONG = "AQAAAAAAAAAAABAAAAECAwQFBgcICQoLDA0ODw=="
PROMPTLY = 90


@pytest.fixture(scope="module")
def deployment(tmp_path_factory):
    with deployed(tmp_path_factory.mktemp("cinder")) as running:
        yield running


@pytest.fixture
async def api(deployment):
    async with session(deployment) as opened:
        if not await opened.exists(BACKEND, NAME):
            deployment.ceph.create_pool(NAME)
            await opened.store_key(NAME, deployment.ceph.create_user(NAME, NAME))
            await opened.attach(NAME, "rbd", {**deployment.pool(NAME, NAME), "monitors": [deployment.ceph.address]})
        await opened.up(NAME)
        yield opened


async def reports(api, reason, type_="ServiceUp"):
    started = time.monotonic()
    backend = await api.until(BACKEND, NAME, lambda obj: condition(obj, type_)[1] == reason, limit=PROMPTLY)
    print(f"{reason} after {time.monotonic() - started:.0f} s: {condition(backend, type_)[2]}")
    return backend


def create_volume(deployment, name):
    deployment.openstack("volume", "create", "--size", "1", name)
    return deployment.openstack.wait("volume", "show", name)


async def test_read_only_caps_are_reported_until_they_are_restored(deployment, api):
    def grant(profile):
        caps = ("mon", "profile rbd", "osd", f"profile {profile} pool={NAME}", "mgr", f"profile rbd pool={NAME}")
        deployment.ceph.run("ceph", "auth", "caps", f"client.{NAME}", *caps)

    pods = await api.volume_pods(NAME)
    grant("rbd-read-only")
    try:
        await reports(api, "CephAccessDenied")
        await api.until(CINDER, "cinder", holds("VolumeServicesReady", "False", "VolumeServiceDown"))
    finally:
        grant("rbd")
    await reports(api, "ServiceUp")
    assert f"volume-{create_volume(deployment, 'writable')['id']}" in deployment.ceph.images(NAME)
    assert await api.volume_pods(NAME) == pods


async def test_service_starts_on_a_full_pool_and_recovers(deployment, api):
    async def started():
        labels = f"cinder.openstack.c5c3.io/backend={NAME}"
        [pod] = (await api.client.list(resources.PODS, api.namespace, labels=labels)).items
        return [item["state"].keys() == {"running"} for item in pod["status"]["containerStatuses"]] == [True]

    deployment.ceph.run("ceph", "osd", "pool", "set-quota", NAME, "max_bytes", "1")
    try:
        full = (await reports(api, "CephPoolFull"))["status"]["volumeService"]
        assert full["freeGiB"] == 0
        await api.client.patch(BACKEND, api.key(NAME), {"spec": {"extraOptions": {"reserved_percentage": "1"}}})
        await api.until(BACKEND, NAME, lambda obj: obj["status"]["volumeService"].get("reason") == "ServiceStarting")
        await reports(api, "CephPoolFull")
        await until(started, seconds=PROMPTLY)
        pods = await api.volume_pods(NAME)
    finally:
        deployment.ceph.run("ceph", "osd", "pool", "set-quota", NAME, "max_bytes", "0")
    await reports(api, "ServiceUp")

    def scheduler_sees_space():  # the service reports its capacity once a minute, at first after a random delay
        [pool] = deployment.openstack.json("volume", "backend", "pool", "list", "--long")
        return pool["Capabilities"]["free_capacity_gb"] > 1

    poll(scheduler_sees_space, what="the scheduler has the new capacity", limit=180)
    create_volume(deployment, "spacious")
    assert await api.volume_pods(NAME) == pods


async def test_rejected_key_waits_until_ceph_has_it(deployment, api):
    ceph, pods = deployment.ceph, await api.volume_pods(NAME)
    working, key = ceph.key(NAME), ceph.run("ceph-authtool", "--gen-print-key").strip()
    await api.store_key(NAME, key)
    held = await api.until(BACKEND, NAME, lambda obj: "Ceph rejects" in condition(obj, "ConfigProjected")[2], PROMPTLY)
    assert condition(held, "ConfigProjected")[1] == "CephKeyHeldBack"
    create_volume(deployment, "during-the-hold")
    assert await api.volume_pods(NAME) == pods
    assert await api.events("CephKeyHeldBack")
    published = [(await api.client.list(kind, api.namespace)).items for kind in (BACKEND, resources.CORE_EVENTS)]
    assert not [secret for secret in (working, key) if secret in str(published)]

    keyring = deployment.folder / "new.keyring"
    keyring.write_text(ceph.run("ceph", "auth", "get", f"client.{NAME}").replace(working, key))
    ceph.run("ceph", "auth", "import", "-i", keyring)
    await reports(api, "ConfigProjected", "ConfigProjected")
    await api.up(NAME)
    create_volume(deployment, "after-the-hold")


async def test_dead_key_is_named_and_replaced_without_a_test(deployment, api):
    key = deployment.ceph.rotate_key(NAME)
    before = (await reports(api, "CephAuthenticationFailed"))["status"]["volumeService"]["projectionSecret"]
    await api.store_key(NAME, WRONG)
    await api.until(BACKEND, NAME, lambda obj: obj["status"]["volumeService"]["projectionSecret"] != before, PROMPTLY)
    await api.store_key(NAME, key)
    await api.up(NAME)


async def test_refused_broker_login_is_reported_until_it_is_accepted(api):
    async def restart_broker(env):
        containers = [{**broker["spec"]["template"]["spec"]["containers"][0], "env": env}]
        patch = {"spec": {"template": {"spec": {"containers": containers}}}}
        await api.client.patch(resources.DEPLOYMENTS, api.key("rabbitmq"), patch)

    pods, broker = await api.volume_pods(NAME), await api.client.get(resources.DEPLOYMENTS, api.key("rabbitmq"))
    original, password = broker["spec"]["template"]["spec"]["containers"][0]["env"], "RABBITMQ_DEFAULT_PASS"
    await restart_broker([{"name": password, "value": "other"} if x["name"] == password else x for x in original])
    try:
        await api.until(BACKEND, NAME, holds("ServiceUp", "False", "BrokerLoginRefused"))
    finally:
        await restart_broker(original)
    await api.up(NAME)
    assert await api.volume_pods(NAME) == pods


async def test_backup_key_is_held_back_only_while_the_running_one_works(deployment, api):
    await api.until(CINDER, "cinder", holds("BackupReady"))
    rollouts = await api.rollouts("cinder-backup")
    await api.store_key("backup", WRONG)
    held = await api.until(CINDER, "cinder", lambda obj: "Ceph rejects" in condition(obj, "BackupReady")[2], PROMPTLY)
    assert condition(held, "BackupReady")[1] == "CephKeyHeldBack"
    assert await api.rollouts("cinder-backup") == rollouts
    await api.store_key("backup", deployment.ceph.rotate_key("backup"))
    await api.until(CINDER, "cinder", holds("BackupReady"))
    assert await api.rollouts("cinder-backup") > rollouts
