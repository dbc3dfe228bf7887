"""A new image is tested first, pauses on a service that it breaks, and can be reverted."""

import pytest
from tests.cinder.harness import AES256_KEY, BACKUP_BACKEND, CINDER, deployed, with_storage
from tests.keystone.service.harness import rolled_out_status

from moorage.cinder.workload.baseline import baseline_of
from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.openstack.kinds import DEPLOYMENT, JOB
from moorage.openstack.releases import FORCE_TAG

pytestmark = pytest.mark.slow

OLD, PATCHED, NEXT = "29.0.0", "29.0.1", "30.0.0"
TRIAL, VOLUME, BACKUP = "cinder-trial-image", "cinder-volume-rbd-a", "cinder-backup"


@pytest.fixture
async def harness(tmp_path):
    async with deployed(tmp_path, with_storage) as opened:
        yield opened


async def declare(harness, tag):
    await harness.edit(CINDER, "cinder", openStackRelease="2027.1" if tag == NEXT else "2026.2", image={"tag": tag})
    await harness.drive()


async def annotate(harness, name, value):
    await harness.client.patch(CINDER, harness.key("cinder"), {"metadata": {"annotations": {name: value}}})
    await harness.drive()


async def held(harness):
    return held_change_of(await harness.get(CINDER, "cinder"))


async def phase(harness):
    return (await harness.get(CINDER, "cinder"))["status"].get("upgradePhase")


async def tags(harness, *names):
    deployments = [await harness.get(DEPLOYMENT, name) for name in names or await harness.names(DEPLOYMENT)]
    return {item["spec"]["template"]["spec"]["containers"][0]["image"].partition(":")[2] for item in deployments}


async def crash(harness, name):
    """Replace the Deployment's pod with one that fails."""
    harness.held.add(name)
    deployment = await harness.get(DEPLOYMENT, name)
    status = {**rolled_out_status(deployment), "readyReplicas": 0, "availableReplicas": 0}
    await harness.client.patch(DEPLOYMENT, harness.key(name), {"status": status}, subresource="status")

    container = {"name": "service", "lastState": {"terminated": {"exitCode": 1, "message": "no driver"}}}
    pod = f"{name}-{deployment['metadata']['generation']}"
    await harness.add_pod(pod, deployment, {"phase": "Running", "containerStatuses": [container]})
    await harness.drive()


async def assert_settled(harness, tag):
    status = (await harness.get(CINDER, "cinder"))["status"]
    assert not {"heldChange", "targetRelease", "upgradePhase", "upgradeRequires"} & set(status)
    assert (await harness.condition(CINDER, "cinder", "Ready"))[0] == "True"
    assert await tags(harness) == {tag}
    assert TRIAL not in await harness.names(JOB)


async def assert_policy_edit_applies(harness):
    before = baseline_of(await harness.get(DEPLOYMENT, "cinder")).config
    await harness.edit(CINDER, "cinder", policyOverrides={"rules": {"volume:create": "role:admin"}})
    await harness.drive()
    assert baseline_of(await harness.get(DEPLOYMENT, "cinder")).config != before


@pytest.mark.parametrize("tag", [PATCHED, NEXT])
async def test_rejected_image_and_its_revert_change_nothing(harness, tag):
    harness.failing.add(TRIAL)
    await declare(harness, tag)

    command = (await harness.get(JOB, TRIAL))["spec"]["template"]["spec"]["containers"][0]["command"]
    assert command[-3:] == ["NFS volume", "RBD backup", "RBD volume"]
    assert (await held(harness)).fields == ("spec.image",)
    assert (await harness.condition(CINDER, "cinder", "Ready"))[0] == "False"

    await declare(harness, OLD)
    await assert_settled(harness, OLD)
    assert {name for _, _, name in harness.writes} == {TRIAL}


@pytest.mark.parametrize("user", ["volume", "backup"])
async def test_trial_covers_aes256k_keys(tmp_path, user):
    async with deployed(tmp_path) as harness:
        await harness.store_key(AES256_KEY)
        await (harness.attach("rbd-a", "rbd") if user == "volume" else harness.add_backup_target(AES256_KEY))
        await harness.drive()

        harness.failing.add(TRIAL)
        await declare(harness, PATCHED)

        command = (await harness.get(JOB, TRIAL))["spec"]["template"]["spec"]["containers"][0]["command"]
        assert command[-2:] == [f"RBD {user}", "aes256k"]


@pytest.mark.parametrize("is_forced", [False, True])
@pytest.mark.sample(1)
async def test_rejected_image_delays_no_other_edit(harness, is_forced):
    harness.failing.add(TRIAL)
    await declare(harness, NEXT)
    await assert_policy_edit_applies(harness)
    assert await tags(harness) == {OLD}

    if is_forced:
        await annotate(harness, FORCE_ROLLOUT, (await held(harness)).revision)
    else:
        harness.failing.clear()
        await harness.client.delete(JOB, harness.key(TRIAL), propagation="Background")
        await harness.drive()
    await assert_settled(harness, NEXT)


@pytest.mark.parametrize(("tag", "service"), [(PATCHED, VOLUME), (NEXT, VOLUME), (NEXT, BACKUP)])
@pytest.mark.sample(1)
async def test_service_that_breaks_pauses_until_reverted(harness, tag, service):
    harness.held.add(service)
    await declare(harness, tag)
    await crash(harness, service)

    assert (await held(harness)).cause == "UpgradePaused"
    assert "no driver" in (await held(harness)).message

    harness.held.clear()
    await declare(harness, OLD)
    await assert_settled(harness, OLD)
    assert ("update", "Deployment", "cinder") not in harness.writes
    assert "UpgradeComplete" not in harness.reasons()


async def test_pause_holds_only_the_image_and_can_be_forced(harness):
    harness.held.add(VOLUME)
    await declare(harness, NEXT)
    await crash(harness, VOLUME)
    before = baseline_of(await harness.get(DEPLOYMENT, "cinder")).config

    await harness.edit(CINDER, "cinder", policyOverrides={"rules": {"volume:create": "role:admin"}})
    await harness.drive()
    await crash(harness, VOLUME)
    assert baseline_of(await harness.get(DEPLOYMENT, "cinder")).config != before
    assert await tags(harness, "cinder", BACKUP) == {OLD}

    await annotate(harness, FORCE_ROLLOUT, (await held(harness)).revision)
    assert await tags(harness) == {NEXT}


async def test_backend_that_was_broken_pauses_nothing(harness):
    await crash(harness, VOLUME)
    await declare(harness, NEXT)
    for _restart in range(2):
        await crash(harness, VOLUME)

    assert "UpgradeComplete" in harness.reasons()


async def test_backup_target_without_a_key_does_not_hold_back_a_patch(harness):
    await harness.edit(BACKUP_BACKEND, "vault", rbd={"keySecretRef": {"name": "absent"}})
    await declare(harness, PATCHED)
    assert await tags(harness, "cinder") == {PATCHED}


async def test_upgrade_completes_only_after_the_second_restart(harness):
    harness.held = {"cinder-db-migrate"}
    await declare(harness, NEXT)
    harness.held = {VOLUME}
    await harness.drive()
    await crash(harness, VOLUME)

    assert await phase(harness) == "Restarting"
    assert "UpgradeComplete" not in harness.reasons()

    harness.held.clear()
    await harness.drive()
    assert harness.reasons().count("UpgradeComplete") == 1


@pytest.mark.parametrize("step", ["cinder-db-sync", "cinder-scheduler", "cinder"])
@pytest.mark.sample(1)
async def test_refused_way_back_neither_reverts_nor_advances(harness, step):
    harness.held = {step}
    await declare(harness, NEXT)
    harness.held.clear()
    harness.writes.clear()

    harness.failing.add(TRIAL)
    await declare(harness, OLD)
    assert (await held(harness)).cause == "TrialFailed"
    assert {name for _, _, name in harness.writes if "-volume-" not in name} == {TRIAL}

    await declare(harness, NEXT)
    await assert_settled(harness, NEXT)


@pytest.mark.parametrize("unfinished", [(), ("cinder-db-migrate",)])
@pytest.mark.sample(1)
async def test_way_back_needs_the_annotation_from_the_data_migration_on(harness, unfinished):
    harness.held = set(unfinished)
    await declare(harness, NEXT)
    harness.held.clear()

    await declare(harness, OLD)
    await annotate(harness, FORCE_TAG, PATCHED)
    assert (await held(harness)).cause == "DowngradeNotSupported"
    await annotate(harness, FORCE_TAG, OLD)
    await assert_settled(harness, OLD)

    harness.writes.clear()
    await declare(harness, NEXT)
    assert ("create", "Job", "cinder-db-migrate") in harness.writes


@pytest.mark.parametrize("step", ["cinder-db-sync", VOLUME, "cinder-db-migrate"])
@pytest.mark.sample(1)
async def test_upgrade_that_began_without_a_trial_finishes(harness, step):
    """Moorage 0.4.0 leaves neither the trial's Job nor the list of required services."""
    harness.held = {step}
    await declare(harness, NEXT)
    await harness.client.delete(JOB, harness.key(TRIAL), propagation="Background")
    await harness.client.patch(
        CINDER, harness.key("cinder"), {"status": {"upgradeRequires": None}}, subresource="status"
    )

    harness.held = {TRIAL}
    await harness.drive()
    await assert_settled(harness, NEXT)


async def test_backup_target_stays_up_while_it_waits_for_the_scheduler(harness):
    harness.held = {"cinder-scheduler"}
    await declare(harness, PATCHED)
    assert (await harness.condition(BACKUP_BACKEND, "vault", "ServiceUp"))[0] == "True"
