"""Flux applies the production example, and cert-manager renews its certificates. The tests share one cloud."""

import asyncio
import copy
import json
import ssl

import pytest
from tests.e2e.cinder.deployment import BACKEND, session
from tests.e2e.example import of_kind
from tests.e2e.neighbours.deployment import site_without_database
from tests.e2e.production.deployment import verdicts_become
from tests.e2e.production.load import running_load
from tests.real.clusters import DATABASE_SERVICE, galera_cluster
from tests.real.process import poll

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(2400)]


@pytest.fixture(scope="module")
def empty_site(tmp_path_factory):
    with site_without_database(tmp_path_factory.mktemp("gitops")) as site:
        yield site


@pytest.fixture(scope="module")
def galera(empty_site):
    with galera_cluster(empty_site.cluster.folder, empty_site.authority) as members:
        yield members


@pytest.fixture(scope="module")
def site(empty_site, galera):
    with empty_site.cluster.node():
        empty_site.commit(empty_site.documents(*galera))
        yield empty_site


async def test_the_cloud_works_once_flux_calls_it_healthy(site):
    async with session(site) as api, running_load(api) as load:
        assert not [item.error for item in load.attempts if item.error]
        assert await load.accepted_statuses() == {"available"}


def test_flux_finds_no_drift_and_applies_nothing_again(site):
    diff = site.flux.diff()
    assert (diff.code, diff.output.strip()) == (0, ""), diff

    assert {line.split()[-1] for line in site.commit(site.flux.read()).splitlines() if "/" in line} == {"unchanged"}


def test_flux_finds_and_repairs_an_edit_by_hand(site):
    edit = {"spec": {"deployment": {"replicas": 1}}}
    site.cluster.kubectl("patch", "keystone", "keystone", "--type=merge", "-p", json.dumps(edit))
    assert "Keystone/openstack/keystone drifted" in site.flux.diff().output

    site.commit(site.flux.read())
    assert site.flux.diff().code == 0


async def test_a_held_typo_fails_the_wait_and_a_revert_repairs_it(site):
    working = site.flux.read()
    broken = copy.deepcopy(working)
    of_kind(broken, "Keystone")["spec"]["database"]["port"] = 3307

    printed = await asyncio.to_thread(site.flux.reconcile, broken, 40)
    assert printed.code != 0
    assert "Keystone/openstack/keystone" in printed.errors

    async with session(site) as api:
        assert (await api.project_admin_login()).status == 201

    await asyncio.to_thread(site.commit, working)


async def test_a_pruned_backend_keeps_its_volumes_and_returns(site):
    working = site.flux.read()
    async with session(site) as api:
        async with running_load(api):
            images = set(site.storage.images("volumes"))

        await asyncio.to_thread(site.commit, [item for item in working if item["kind"] != "CinderBackend"])
        await api.held(BACKEND, "rbd-a", "NotEmpty")
        async with running_load(api) as load:
            assert await load.accepted_statuses() == {"available"}

        await api.force(BACKEND, "rbd-a", "NotEmpty")
        await api.gone(BACKEND, "rbd-a")
        assert set(site.storage.images("volumes")) >= images != set()

        await asyncio.to_thread(site.commit, working)
        async with running_load(api) as load:
            assert await load.accepted_statuses() == {"available"}


async def test_renewed_database_certificates_fail_no_request(site, galera):
    def renew(member):
        before = member.sql("SHOW STATUS LIKE 'Ssl_server_not_before'")
        site.authority.issue(member.folder, "server", (member.host, DATABASE_SERVICE))
        member.sql("FLUSH LOCAL SSL")
        assert member.sql("SHOW STATUS LIKE 'Ssl_server_not_before'") != before

    async with session(site) as api, running_load(api) as load:
        for member in galera:
            await asyncio.to_thread(renew, member)
        await load.outlasts_connections()

        assert not [item.error for item in load.attempts if item.error]
        await verdicts_become(api, "Working", backend="rbd-a")


def assert_webhooks_judge(site):
    """Only the webhook knows that this option is unsafe."""
    keystone = of_kind(site.flux.read(), "Keystone")
    apply = ("apply", "--server-side", "--force-conflicts", "--dry-run=server", "-f", "-")
    site.cluster.kubectl(*apply, given=json.dumps(keystone))

    keystone["spec"]["extraConfig"] = {"DEFAULT": {"admin_token": "secret"}}
    refused = site.cluster.kubectl.try_(*apply, given=json.dumps(keystone))
    assert "admin_token" in refused.errors, refused


def mount_and_await_webhook_certificate(cluster):
    issued = (cluster.mount_webhook_secret() / "tls.crt").read_text()

    def is_served():
        return ssl.get_server_certificate((cluster.webhook_address, 443)) in issued

    poll(is_served, what="the operator serves the new certificate", limit=120, interval=1)


@pytest.mark.parametrize("renews_root", [False, True], ids=["certificate", "root"])
def test_admission_works_at_each_step_of_a_renewal(site, renews_root):
    cluster = site.cluster
    if renews_root:
        cluster.webhook_issuer.root.renew()

    cluster.webhook_certificate.renew()
    assert_webhooks_judge(site)

    mount_and_await_webhook_certificate(cluster)
    assert_webhooks_judge(site)
