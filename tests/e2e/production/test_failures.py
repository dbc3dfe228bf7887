"""The production example survives every single failure. With `-s`, the tests print the manual's figures."""

import asyncio
import signal
import time
from ipaddress import IPv4Address

import aiohttp
import pytest
from tests.e2e.cinder.deployment import CINDER, session
from tests.e2e.cinder.volume_api import volume_api
from tests.e2e.cloud import KEYSTONE
from tests.e2e.production.deployment import production_site, verdicts_become
from tests.e2e.production.failures import freeze_and_resume, kill_and_restart, signal_pod
from tests.e2e.production.load import running_load
from tests.real.certificates import Authority

from moorage.core.meta import value_at
from moorage.kube import resources

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(2400)]


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with production_site(tmp_path_factory.mktemp("production")) as deployed:
        yield deployed


async def test_each_member_is_killed_and_restarted(site):
    async with session(site) as api, running_load(api) as load:
        for member in site.members:
            await kill_and_restart(load, member)

        assert await load.accepted_statuses() == {"available"}

    logins = load.of_kind("login")
    failed = [login for login in logins if login.error]
    print(f"{len(failed)} of {len(logins)} logins failed")
    assert len(failed) <= len(logins) / 100


@pytest.mark.parametrize("kind", ["databases", "brokers", "caches"])
async def test_a_member_is_frozen(site, kind):
    async with session(site) as api, running_load(api) as load:
        await freeze_and_resume(load, getattr(site, kind)[0])

        assert await load.accepted_statuses() == {"available"}


async def test_a_revocation_outlives_the_member_that_acknowledged_it(site):
    writer = site.databases[0]
    async with session(site) as api:
        token = (await api.project_admin_login()).token
        call = await volume_api(api, token)
        for _ in range(8):  # reaches several workers
            await call("GET", "/types")

        headers = {"X-Auth-Token": token, "X-Subject-Token": token}
        async with aiohttp.request("DELETE", f"{await api.url()}/auth/tokens", headers=headers) as response:
            assert response.status == 204

        writer.kill()
        try:
            for _ in range(8):
                await call("GET", "/types", status=(401,))
        finally:
            await asyncio.to_thread(writer.start)
            await asyncio.to_thread(writer.wait)


async def test_interrupted_transactions_lose_no_volume(site):
    """One failover rarely hits a transaction, so this cuts Cinder's connections a hundred times."""
    async with session(site) as api, running_load(api) as load:
        since = time.monotonic()
        statements = "KILL USER cinder; DO SLEEP(0.37);" * 100
        await asyncio.gather(*(asyncio.to_thread(member.sql, statements) for member in site.databases))
        await load.recovers("connections cut", since)

        assert await load.accepted_statuses() == {"available"}


async def test_a_pod_fails(site):
    async with session(site) as api, running_load(api) as load:
        await signal_pod(site, load, "galera-proxy", signal.SIGSTOP)
        for deployment in ("galera-proxy", "keystone", "cinder"):
            await signal_pod(site, load, deployment, signal.SIGKILL)
        assert await load.accepted_statuses() == {"available"}

        # When these services start, they fail the volumes that they were working on.
        for deployment in ("cinder-scheduler", "cinder-volume-nfs-a"):
            await signal_pod(site, load, deployment, signal.SIGKILL)
        assert await load.accepted_statuses() <= {"available", "error"}


async def test_a_database_without_quorum_is_failing(site):
    async with session(site) as api:
        for member in site.databases[1:]:
            member.process.send_signal(signal.SIGSTOP)
        try:
            await verdicts_become(api, "Failing")
        finally:
            for member in site.databases[1:]:
                member.process.send_signal(signal.SIGCONT)

        await verdicts_become(api, "Working")
        async with running_load(api) as load:
            assert await load.accepted_statuses() == {"available"}


async def assert_held(api, resource, name, block, change, cause):
    before = (await api.client.get(resource, api.key(name)))["spec"][block]
    await api.client.patch(resource, api.key(name), {"spec": {block: change}})
    try:
        await api.until(resource, name, lambda obj: cause in str(value_at(obj, "status", "heldChange")), 90)
    finally:
        await api.client.patch(resource, api.key(name), {"spec": {block: before}})

    await api.until(resource, name, lambda obj: not value_at(obj, "status", "heldChange"))


async def test_a_wrong_ca_or_host_name_is_refused(site):
    wrong_ca = {"tls": {"caBundleSecretRef": {"name": "other-ca"}}}
    async with session(site) as api:
        metadata = {"name": "other-ca", "namespace": api.namespace}
        data = {"ca.crt": Authority("Another authority").pem.decode()}
        await api.client.apply(resources.SECRETS, {"metadata": metadata, "stringData": data})

        for resource, name in ((KEYSTONE, "keystone"), (CINDER, "cinder")):
            await assert_held(api, resource, name, "database", wrong_ca, "certificate verify failed")
            await assert_held(api, resource, name, "database", {"host": "galera.openstack.svc"}, "Hostname mismatch")

        # The last broker's address as one number is a name that its certificate lacks.
        *others, last = (member.host for member in site.brokers)
        hosts = [*others, str(int(IPv4Address(last)))]
        await assert_held(api, CINDER, "cinder", "messaging", wrong_ca, "certificate verify failed")
        await assert_held(api, CINDER, "cinder", "messaging", {"hosts": hosts}, "Hostname mismatch")
