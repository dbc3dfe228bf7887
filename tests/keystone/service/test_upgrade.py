"""Rolling upgrades on the embedded API server, which runs no admission here, as if the webhook were off."""

import contextlib
from datetime import timedelta

import pytest
from tests.crashpoints import Fence, every_crash_point
from tests.keystone.service import given
from tests.keystone.service.harness import api_server, harness_factory, keystone_harness

from moorage.core.meta import Key
from moorage.keystone.service.admission import ADMISSION
from moorage.keystone.service.validation.image_change import FORCE_TAG
from moorage.keystone.types.service import KIND, PROFILE
from moorage.openstack.kinds import CRON_JOB, DEPLOYMENT, JOB, POD
from moorage.schema.review import Review

OLD, NEW = "29.0.0", "30.0.0"
DIGEST = "sha256:" + "a" * 64
EXPAND, CONTRACT = "keystone-db-expand", "keystone-db-contract"


def image(version):
    return {"repository": "moorage/keystone", "digest" if version == DIGEST else "tag": version}


def reference(version):
    return f"moorage/keystone{'@' if version == DIGEST else ':'}{version}"


@contextlib.asynccontextmanager
async def installed(client):
    async with keystone_harness(client, "upgrade", spec={"image": image(OLD)}) as found:
        await found.drive()
        yield found


@pytest.fixture
async def env(tmp_path):
    async with api_server(tmp_path) as client, installed(client) as found:
        yield found


async def declare(env, version, **annotations):
    patch = {
        "metadata": {"annotations": annotations},
        "spec": {"image": {"tag": None, "digest": None, **image(version)}},
    }
    await env.client.patch(KIND.resource, env.key, patch)


async def progress(env):
    """Drive the controller. Return the reason of DatabaseReady, the phase, the releases and the deployed image."""
    await env.drive()
    status = (await env.keystone())["status"]
    fields = [status.get(name) for name in ("upgradePhase", "installedRelease", "targetRelease")]
    return (await env.conditions())["DatabaseReady"][1], *fields, await deployed(env)


async def deployed(env):
    return (await env.client.get(DEPLOYMENT, env.key))["spec"]["template"]["spec"]["containers"][0]["image"]


async def schema_jobs(env):
    """The image and last argument of each schema Job."""
    jobs = [job for job in (await env.client.list(JOB, env.namespace)).items if "-db-" in job["metadata"]["name"]]
    containers = [job["spec"]["template"]["spec"]["containers"][0] for job in jobs]
    return {(item["image"], item["command"][-1]) for item in containers}


async def job_uids(env):
    return {job["metadata"]["uid"] for job in (await env.client.list(JOB, env.namespace)).items}


async def old_pod(env, component="api"):
    """Create a pod of the old image. An API pod is terminating, so its Deployment no longer counts it."""
    metadata = {"name": "old", "labels": PROFILE.selector("keystone", component), "finalizers": ["acme.test/hold"]}
    await env.put(POD, {"metadata": metadata, "spec": {"containers": [{"name": "keystone", "image": reference(OLD)}]}})
    if component:
        await env.client.delete(POD, Key(env.namespace, "old"))


async def stop_old_pod(env):
    await env.client.delete(POD, Key(env.namespace, "old"))
    await env.client.patch(POD, Key(env.namespace, "old"), {"metadata": {"finalizers": None}})


@pytest.mark.slow
@pytest.mark.parametrize("component", ["api", "saml", None])
async def test_an_upgrade_expands_rolls_and_contracts_after_the_last_old_pod(env, component):
    env.running, env.pods_ready = (EXPAND, CONTRACT), False
    await declare(env, NEW)
    assert await progress(env) == ("ExpandInProgress", "Expanding", OLD, NEW, reference(OLD))
    rolling = ("UpgradeRollingUpdate", "RollingUpdate", OLD, NEW, reference(NEW))
    env.running = (CONTRACT,)
    assert await progress(env) == rolling
    await old_pod(env, component)
    env.pods_ready = True
    assert await progress(env) == rolling
    assert await schema_jobs(env) == {(reference(OLD), "db_sync"), (reference(NEW), "--expand")}
    await stop_old_pod(env)
    assert await progress(env) == ("ContractInProgress", "Contracting", NEW, NEW, reference(NEW))
    env.running = ()
    assert await progress(env) == ("DatabaseSynced", None, NEW, None, reference(NEW))
    assert await schema_jobs(env) == {(reference(NEW), "--contract")}
    assert (await env.conditions())["Ready"] == ("True", "AllReady")


async def test_deleting_the_jobs_during_the_rollout_does_not_contract_early(env):
    env.pods_ready = False
    await declare(env, NEW)
    await env.drive()
    for name in ("keystone-db-sync", EXPAND):
        await env.client.delete(JOB, Key(env.namespace, name), propagation="Background")
    await env.drive()
    assert await schema_jobs(env) == {(reference(NEW), "--expand")}


@pytest.mark.parametrize("trouble", ["expand fails", "image is never pulled", "new pods never get ready"])
async def test_an_unfinished_upgrade_can_be_abandoned_without_running_the_old_migrations(env, trouble):
    """The old release's `db_sync` would fail on a revision that it does not know."""
    jobs = await job_uids(env)
    env.jobs_fail, env.pods_ready = trouble == "expand fails", False
    env.running = (EXPAND,) if trouble == "image is never pulled" else ()
    await declare(env, NEW)
    reason, *_, running = await progress(env)
    assert (reason, running) == {
        "expand fails": ("ExpandFailed", reference(OLD)),
        "image is never pulled": ("ExpandInProgress", reference(OLD)),
        "new pods never get ready": ("UpgradeRollingUpdate", reference(NEW)),
    }[trouble]
    env.pods_ready = True
    await declare(env, OLD)
    assert await progress(env) == ("DatabaseSynced", None, OLD, None, reference(OLD))
    assert await job_uids(env) == jobs


@pytest.mark.slow
async def test_a_failed_contract_is_retried_and_allows_no_way_back(env):
    env.running = (CONTRACT,)
    await declare(env, NEW)
    await env.drive()
    env.running, env.jobs_fail = (), True
    assert await progress(env) == ("ContractFailed", "Contracting", NEW, NEW, reference(NEW))
    await declare(env, OLD)
    assert await progress(env) == ("DowngradeNotSupported", None, NEW, None, reference(NEW))
    env.jobs_fail, env.later = False, timedelta(minutes=2)
    await declare(env, NEW)
    assert await progress(env) == ("DatabaseSynced", None, NEW, None, reference(NEW))


@pytest.mark.parametrize("lost", ["nothing", "status", "jobs"])
@pytest.mark.parametrize(("tag", "reason"), [("2025.2", "DowngradeNotSupported"), ("32.0.0", "UpgradePathInvalid")])
async def test_a_refused_release_touches_no_workload(env, tag, reason, lost):
    if lost == "status":
        await env.client.patch(KIND.resource, env.key, {"status": {"installedRelease": None}}, subresource="status")
    if lost == "jobs":
        await env.client.delete(JOB, Key(env.namespace, "keystone-db-sync"), propagation="Background")
    before = [(await env.client.list(kind, env.namespace)).items for kind in (DEPLOYMENT, JOB, CRON_JOB)]
    await declare(env, tag)
    await env.drive()
    assert (await env.conditions())["DatabaseReady"] == ("False", reason)
    assert [(await env.client.list(kind, env.namespace)).items for kind in (DEPLOYMENT, JOB, CRON_JOB)] == before
    assert [event.reason for event in env.events if event.type == "Warning"] == [reason]


@pytest.mark.slow
async def test_the_annotation_forces_one_tag(env):
    await declare(env, "28.0.0", **{FORCE_TAG: "28.0.0"})
    assert await progress(env) == ("DatabaseSynced", None, "28.0.0", None, reference("28.0.0"))
    await declare(env, "27.0.0")
    assert (await progress(env))[0] == "DowngradeNotSupported"


@pytest.mark.slow
@pytest.mark.parametrize("version", [DIGEST, "latest"])
async def test_an_image_without_a_version_takes_the_same_steps(env, version):
    env.pods_ready = False
    await declare(env, version)
    assert (await progress(env))[:2] == ("UpgradeRollingUpdate", "RollingUpdate")
    env.pods_ready = True
    assert (await progress(env))[:2] == ("DatabaseSynced", None)
    assert await schema_jobs(env) == {(reference(version), "--contract")}


@pytest.mark.slow
async def test_two_upgrades_and_then_another_database(env):
    for tag in (NEW, "31.0.0"):
        await declare(env, tag)
        assert await progress(env) == ("DatabaseSynced", None, tag, None, reference(tag))
    await env.client.patch(KIND.resource, env.key, {"spec": {"database": {"port": 3307}}})
    await env.drive()
    assert await schema_jobs(env) == {(reference("31.0.0"), "db_sync")}


@pytest.mark.slow
async def test_an_upgrade_that_an_earlier_operator_began_is_not_migrated_again(env):
    """Release 0.1.0 ran the whole `db_sync` before the rollout, and recorded no phases."""
    env.pods_ready = False
    await env.client.delete(DEPLOYMENT, env.key, propagation="Background")  # without one, the plain Job runs
    await declare(env, NEW)
    assert await progress(env) == ("DatabaseSynced", "RollingUpdate", OLD, NEW, reference(NEW))
    fence = Fence()
    await env.drive(fence)
    assert fence.writes == 0
    env.pods_ready = True
    assert await progress(env) == ("DatabaseSynced", None, NEW, None, reference(NEW))
    assert await schema_jobs(env) == {(reference(NEW), "db_sync")}


@pytest.mark.slow
@pytest.mark.case("P5")
@pytest.mark.timeout(400)
async def test_every_crash_point_of_an_upgrade_converges(tmp_path):
    @contextlib.asynccontextmanager
    async def upgrading(client):
        async with installed(client) as found:
            await declare(found, NEW)
            yield found

    async def drive(env, fence):
        try:
            await env.drive(fence)
        finally:
            jobs, running = await schema_jobs(env), await deployed(env)
            assert (reference(NEW), "db_sync") not in jobs
            assert running == reference(NEW) or (reference(NEW), "--contract") not in jobs
            assert running == reference(OLD) or jobs & {(reference(NEW), "--expand"), (reference(NEW), "--contract")}

    async def state(env):
        status = (await env.keystone())["status"]
        return await env.state(), await schema_jobs(env), status["installedRelease"], status.get("upgradePhase")

    assert await every_crash_point(harness_factory(tmp_path, upgrading), drive, state) >= 8


@pytest.mark.parametrize(
    ("installed_tag", "stored", "new", "verdict"),
    [
        (OLD, OLD, NEW, "admitted"),
        (OLD, OLD, "2027.1", "admitted"),  # the first release of a year may skip the second
        (NEW, NEW, "2026.2-r1", "admitted"),
        ("30.0.1", "30.0.1", NEW, "admitted"),
        (OLD, NEW, OLD, "admitted"),
        (None, "31.0.0", NEW, "admitted"),
        ("latest", "latest", OLD, "admitted"),
        (NEW, OLD, OLD, "admitted"),  # already stored
        (NEW, NEW, OLD, "refused"),
        (NEW, NEW, "2025.2", "refused"),
        ("2026.2", "2026.2", "22.0.0", "refused"),
        (NEW, DIGEST, OLD, "refused"),
        ("28.0.0", "28.0.0", NEW, "refused"),
        (NEW, NEW, DIGEST, "warned"),
        (NEW, NEW, "latest", "warned"),
    ],
)
def test_admission_compares_with_the_installed_release(installed_tag, stored, new, verdict):
    old, changed = (KIND.to_wire(given.keystone({"image": image(version)})) for version in (stored, new))
    old["status"] = {"installedRelease": installed_tag} if installed_tag else {}
    found = ADMISSION.judge(Review("UPDATE", changed, old, (), given.time(given.NOW)))
    assert [error.message.partition(":")[0] for error in found.errors] == ["spec.image.tag"] * (verdict == "refused")
    assert any(text.startswith("spec.image: ") for text in found.warnings) == (verdict == "warned")
