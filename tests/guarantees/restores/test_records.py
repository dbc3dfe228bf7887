"""The copy of a backend's status, and the other records that outlast a loss."""

from dataclasses import replace

import pytest
from tests.crashpoints import cached_context
from tests.guarantees import cinder, keystone
from tests.keystone.external.harness import BACKENDS, LOOPBACK
from tests.keystone.service.directory_jobs import is_directory_trial
from tests.keystone.service.harness import KeystoneHarness

from moorage.app.backup.cluster_objects import read_objects
from moorage.app.backup.cluster_restore import restore_cluster
from moorage.core.meta import key_of, owners_of
from moorage.core.pause import PAUSED, RESTORED
from moorage.keystone.backend.controller import CONTROLLER
from moorage.kube.resources import CONFIG_MAPS, DEPLOYMENTS, JOBS, SECRETS
from moorage.runtime.reconciler import Reconciler

from . import losses
from .holds import HOLDS

pytestmark = pytest.mark.slow
COPY = "corp-served-status"


@pytest.fixture
async def subject(request, tmp_path):
    async with getattr(request, "param", keystone.ExternalLdapApi).open(tmp_path) as opened:
        yield opened


async def test_a_pending_removal_is_applied_after_a_lost_status(subject):
    await subject.edit(subject.edits)

    await losses.emptied_status(subject, None, None)
    await subject.settle()

    assert subject.removed.isdisjoint(await subject.access())
    assert "StatusRecovered" in [event.reason for event in subject.harness.events]


async def test_a_status_that_is_emptied_during_a_reconcile_keeps_its_records(subject):
    *earlier, held = HOLDS[type(subject)]["lost-filter"]
    for edit in earlier:
        await subject.edit(edit)
    await subject.settle()
    accepted = (await subject.stored())["status"]["accepted"]

    async def observe_and_lose_status(ctx, key):
        state = await CONTROLLER.observe(ctx, key)
        await losses.emptied_status(subject, None, None)
        return state

    await subject.edit(held)
    async with cached_context(subject.client, [CONTROLLER], allowed=LOOPBACK) as ctx:
        await Reconciler(replace(CONTROLLER, observe=observe_and_lose_status), ctx)(subject.key)

    assert (await subject.stored())["status"]["accepted"] == accepted


async def test_an_older_copy_is_replaced(subject):
    older = await subject.harness.get(COPY, SECRETS)
    await subject.edit(subject.edits)
    await subject.settle()

    await losses.put_back(subject.client, older)
    await subject.settle()

    assert (await subject.harness.get(COPY, SECRETS))["data"] != older["data"]
    assert "StatusRecovered" not in [event.reason for event in subject.harness.events]


async def test_the_copy_is_deleted_with_its_backend(subject):
    await subject.client.delete(BACKENDS, subject.key)
    await subject.settle()

    assert await subject.harness.get(COPY, SECRETS) is None


async def test_a_namesake_with_another_domain_gets_no_record(subject):
    stored = await subject.stored()
    await subject.client.patch(BACKENDS, subject.key, {"metadata": {"finalizers": None}})
    await subject.client.delete(BACKENDS, subject.key)

    await subject.harness.create(BACKENDS, "corp", spec=stored["spec"] | {"domain": {"name": "other"}, "groups": []})
    await subject.settle()

    assert (await subject.stored())["status"]["domainID"] != stored["status"]["domainID"]
    assert "StatusRecovered" not in [event.reason for event in subject.harness.events]


async def test_another_secret_of_that_name_is_left_alone(subject):
    await subject.harness.delete(COPY, SECRETS)
    await subject.harness.secret(COPY, token="of another application")

    await subject.edit(subject.edits)
    await subject.settle()

    assert await subject.harness.files(COPY) == {"token": b"of another application"}
    assert subject.removed.isdisjoint(await subject.access())


@pytest.mark.parametrize("subject", [keystone.Keystone, cinder.Cinder], indirect=True)
async def test_lost_lines_stay_when_the_configuration_is_deleted(subject):
    [[edit]] = HOLDS[type(subject)].values()
    await subject.edit(edit)
    await subject.settle()
    served = await subject.served()

    for _, obj in await losses.objects_of(subject.client, [CONFIG_MAPS]):
        if owners_of(obj):
            await subject.client.delete(CONFIG_MAPS, key_of(obj))
    await subject.settle()

    assert await subject.served() == served
    assert "heldChange" in (await subject.stored())["status"]


@pytest.mark.parametrize("subject", [keystone.Keystone], indirect=True)
async def test_only_children_that_moorage_wrote_are_adopted(subject):
    labels = (await subject.client.get(DEPLOYMENTS, subject.key))["metadata"]["labels"]
    lookalike = {"metadata": {"name": "lookalike", "namespace": subject.key.namespace, "labels": labels}}
    await subject.client.create(SECRETS, lookalike)

    await losses.recreated_resource(subject, None, None)
    await subject.settle()

    assert owners_of(await subject.client.get(DEPLOYMENTS, subject.key))
    assert not owners_of(await subject.harness.get("lookalike", SECRETS))
    assert not any(map(owners_of, await subject.kept_children()))


@pytest.mark.parametrize("subject", [keystone.KeystoneOnDatabaseServer], indirect=True)
async def test_the_database_is_checked_before_restored_pods_can_start(subject, tmp_path):
    await losses.restored_backup(subject, None, tmp_path)

    await subject.harness.settle(runs_pods=False)

    assert [key_of(job).name for _, job in await losses.objects_of(subject.client, [JOBS])] == ["other-db-check"]
    assert await subject.harness.get("other-db-connection", SECRETS) is None


@pytest.mark.parametrize("subject", [keystone.Ldap], indirect=True)
async def test_restored_pods_never_admit_a_user_who_was_excluded_since(subject, tmp_path, monkeypatch):
    archive = await losses.back_up(subject.client, tmp_path)
    await losses.lose_cluster(subject.client)
    await restore_cluster(subject.client, read_objects(archive))
    await subject.edit(subject.edits)
    await losses.resume_all(subject.client)

    served = []
    run_pods = KeystoneHarness.node

    async def note_files(harness, ctx):
        if (await subject.harness.get("keystone", DEPLOYMENTS))["spec"]["replicas"]:
            served.append(await subject.access())

        # The test of the edit ends only after all other Jobs.
        jobs = [job for _, job in await losses.objects_of(subject.client, [JOBS]) if not job["status"]]
        trials = [key_of(job).name for job in jobs if is_directory_trial(job)]
        harness.running = trials if len(trials) < len(jobs) else ()
        return await run_pods(harness, ctx)

    monkeypatch.setattr(KeystoneHarness, "node", note_files)
    await subject.settle()

    assert served
    assert all("alice" in access and "mallory" not in access for access in served)


async def test_a_pause_keeps_the_status_that_a_restore_writes_meanwhile(subject):
    saved = (await subject.stored())["status"]
    await subject.harness.delete(COPY, SECRETS)
    await subject.harness.edit(annotations={RESTORED: "true"})
    await losses.emptied_status(subject, None, None)

    async def restore_status(_ctx, _key, _obj):
        await losses.replace_status(subject, saved)

    async with cached_context(subject.client, [CONTROLLER], allowed=LOOPBACK) as ctx:
        await Reconciler(replace(CONTROLLER, protect=restore_status), ctx)(subject.key)

    assert await subject.harness.reason("Ready") == PAUSED
    assert await subject.harness.reason("DomainReady") == "DomainProvisioned"
