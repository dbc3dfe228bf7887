"""A Job with Keystone's own driver decides about an LDAP edit."""

from datetime import timedelta
from types import SimpleNamespace

import pytest
from tests.keystone.clouds import open_cloud
from tests.keystone.external.harness import NAMESPACE
from tests.keystone.external.stub_cloud import BIND_PASSWORD
from tests.keystone.service import directory_jobs

from moorage.app.wait.obstacles import HOLD_SECONDS, hold_grace
from moorage.core.edits import held_change_of
from moorage.keystone.backend.clients.ldap.result import Impact, ProbeResult
from moorage.kube.resources import JOBS, SECRETS
from moorage.openstack.trial.results import Outcome

pytestmark = pytest.mark.slow
EDIT = {"page_size": "7"}
DOWN = ProbeResult("False", "AddressUnreachable", "connection refused")


@pytest.fixture
def pods(monkeypatch):
    """The outcomes that Jobs get with and without EDIT, and the passwords that they have sent."""
    pods = SimpleNamespace(edited=Outcome.PASSED, served=Outcome.PASSED, binds=[])

    def outcome_of(target):
        pods.binds.append(target.password.reveal())
        if pods.binds[-1] != BIND_PASSWORD:
            return Outcome.CREDENTIAL_REFUSED
        return pods.edited if target.page_size else pods.served

    monkeypatch.setattr(directory_jobs, "outcome_of", outcome_of)
    return pods


@pytest.fixture
async def env(tmp_path, pods):
    async with open_cloud(tmp_path, is_external=False) as env:
        await env.attach("corp", "LDAP")
        await env.settle()
        yield env


async def rolls_out(env, **spec):
    before = await env.served_files()
    await env.edit(**spec)
    await env.settle()

    has_changed = await env.served_files() != before
    assert has_changed == (held_change_of(await env.get()) is None)
    return has_changed


async def trial_children(env):
    items = [item for kind in (JOBS, SECRETS) for item in (await env.client.list(kind, NAMESPACE)).items]
    return [item for item in items if "-trial-" in item["metadata"]["name"]]


@pytest.mark.parametrize(
    ("edited", "served", "expected"),
    [
        (Outcome.INCOMPLETE, Outcome.PASSED, False),
        (Outcome.INCOMPLETE, Outcome.INCOMPLETE, True),
        (Outcome.FAILED, Outcome.INCOMPLETE, False),
        (Outcome.FAILED, Outcome.FAILED, True),
    ],
)
async def test_only_a_loss_is_held(env, pods, edited, served, expected):
    pods.edited, pods.served = edited, served

    assert await rolls_out(env, extraOptions=EDIT) == expected


async def test_address_that_only_pods_reach_rolls_out_after_one_job(env, pods):
    assert await rolls_out(env, ldap={"url": "ldap://127.0.0.1:1"})
    assert (len(pods.binds), await trial_children(env)) == (1, [])


async def test_rejection_outlasts_an_outage_and_ends_with_a_pass(env, pods):
    pods.edited = Outcome.UNREACHABLE
    assert not await rolls_out(env, extraOptions=EDIT)

    pods.served = Outcome.UNREACHABLE
    env.elapsed += timedelta(minutes=2)
    assert not await rolls_out(env)

    pods.edited = Outcome.PASSED
    env.elapsed += timedelta(minutes=2)
    assert await rolls_out(env)


async def test_password_that_the_probe_saw_refused_starts_no_job(env, pods):
    env.probe = lambda _: ProbeResult("False", "BindFailed", "wrong password", Impact.REJECTED)
    await env.secret("bind", password="typo")
    await env.settle()

    assert pods.binds == []


async def test_refused_binds_of_jobs_share_a_backoff_across_restarts(env, pods):
    await env.attach("sibling", "LDAP")
    await env.settle()
    env.probe = lambda _: DOWN
    await env.secret("bind", password="typo")

    for minutes, binds in ((0, 1), (3, 1), (6, 2), (30, 2)):
        env.elapsed = timedelta(minutes=minutes)
        assert not await rolls_out(env)
        assert pods.binds.count("typo") == binds


async def test_deleted_backend_leaves_no_copy_of_its_password(env, pods):
    pods.edited = Outcome.FAILED
    assert not await rolls_out(env, extraOptions=EDIT)

    await env.delete()
    await env.settle()

    assert await trial_children(env) == []


@pytest.mark.parametrize(("outcome", "fails_at_once"), [(Outcome.FAILED, True), (Outcome.UNREACHABLE, False)])
async def test_wait_allows_time_only_for_a_server_to_return(env, pods, outcome, fails_at_once):
    pods.edited = outcome

    assert not await rolls_out(env, extraOptions=EDIT)
    assert (hold_grace(await env.get(), after_change=True) == HOLD_SECONDS) == fails_at_once
