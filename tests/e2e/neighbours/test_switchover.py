"""The production example with `database.clusterRef` on a replicated MariaDB. The tests share one cloud.

The servers, their replication and cert-manager are real. A stand-in creates the accounts in place of mariadb-operator.
"""

import asyncio
import json
import time

import pytest
from tests.e2e.cinder.deployment import CINDER, session
from tests.e2e.cloud import KEYSTONE
from tests.e2e.databases.support import simultaneous_logins
from tests.e2e.neighbours.deployment import site_without_database
from tests.e2e.production.deployment import verdicts_become
from tests.e2e.production.load import running_load
from tests.keystone.service import optional_apis
from tests.real import mariadb_operator
from tests.real.cert_manager import Certificate, create_issuer
from tests.real.replication import replication

from moorage.core.health import Verdict, health_of
from moorage.core.secret_data import secret_data
from moorage.kube import resources
from moorage.openstack.external.certificates import ISSUER
from moorage.openstack.external.kinds import MARIADB

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(2400)]
SERVICES = {"keystone": KEYSTONE, "cinder": CINDER}
PRIMARY = "db-primary.openstack.svc"
RECOVERY_LIMIT = 60


@pytest.fixture(scope="module")
def empty_site(tmp_path_factory):
    with site_without_database(tmp_path_factory.mktemp("switchover")) as site:
        yield site


@pytest.fixture(scope="module")
def client_issuer(empty_site):
    return create_issuer(empty_site.cluster.kubectl, ISSUER)


@pytest.fixture(scope="module")
def database(empty_site, client_issuer):
    kubectl = empty_site.cluster.kubectl
    kubectl("create", "namespace", "openstack")
    kubectl("create", "-f", "-", given="".join(map(json.dumps, mariadb_operator.crds())))
    kubectl("create", "service", "clusterip", "db-primary", "--tcp=3306")
    address = kubectl("get", "service", "db-primary", "-o", "jsonpath={.spec.clusterIP}")

    with replication(empty_site.cluster.folder, empty_site.authority, address, PRIMARY) as servers:
        trust(servers, empty_site.authority.pem + client_issuer.pem)
        asyncio.run(declare_mariadb(empty_site))

        with mariadb_operator.mariadb_operator(empty_site.kubeconfig, lambda _name, text: servers.primary.sql(text)):
            yield servers


async def declare_mariadb(site):
    async with session(site) as api:
        await optional_apis.provide(api.client, MARIADB, api.key("db"), replication={"enabled": True})


def trust(servers, authorities):
    for member in servers.members:
        (member.folder / "ca.crt").write_bytes(authorities)
        member.sql("FLUSH LOCAL SSL")


@pytest.fixture(scope="module")
def site(empty_site, database):
    documents = empty_site.documents()
    for service in (item for item in documents if item["kind"] in ("Keystone", "Cinder")):
        settings = service["spec"]["database"]
        del settings["host"]
        settings["clusterRef"] = {"name": "db"}
        settings["tls"]["clientCertSecretRef"] = {"name": f"{service['metadata']['name']}-db-client"}

    with empty_site.cluster.node():
        empty_site.commit(documents)
        yield empty_site


async def record_verdicts(api, name, history):
    await api.until(SERVICES[name], name, lambda obj: history.append((time.monotonic(), health_of(obj))))


async def test_simultaneous_logins_succeed(site, database):
    assert database.primary.sql("SELECT @@innodb_snapshot_isolation").strip() == "1"

    async with session(site) as api:
        assert await simultaneous_logins(api, database.primary) == {201: 200, 401: 25}


@pytest.mark.parametrize("direction", ["there", "back"])
async def test_no_request_fails_a_minute_after_a_switchover(site, database, direction):
    verdicts = []
    async with session(site) as api, running_load(api, writes_to_keystone=True) as load:
        await verdicts_become(api, "Working", backend="rbd-a")
        pods = await api.pod_restarts()
        recording = asyncio.create_task(record_verdicts(api, "keystone", verdicts))

        switched = time.monotonic()
        await asyncio.to_thread(database.switch_over)
        await load.continues_until(switched + RECOVERY_LIMIT + 30)
        await load.recovers(f"switchover {direction}", switched)

        await verdicts_become(api, "Working", backend="rbd-a")
        recording.cancel()

        assert await load.accepted_statuses() == {"available"}
        assert await api.pod_restarts() == pods

    failures = [item.started for item in load.attempts if item.error]
    assert max(failures, default=switched) < switched + RECOVERY_LIMIT

    # A probe cannot see a fault at once. But once Keystone is Working again, no write fails.
    failing = [index for index, (_, health) in enumerate(verdicts) if health.is_failing]
    if failing:
        recovered, _ = verdicts[failing[-1] + 1]
        assert max(failures) < recovered
    print("Keystone's health:", *(f"{moment - switched:.0f} s {health.reason};" for moment, health in verdicts))


async def test_neither_service_is_working_while_the_primary_is_read_only(site, database):
    async with session(site) as api:
        await verdicts_become(api, "Working", backend="rbd-a")
        token = (await api.project_admin_login()).token

        database.stop_writes()
        try:
            found = [
                health_of(await api.until(kind, name, lambda obj: health_of(obj).is_failing, RECOVERY_LIMIT))
                for name, kind in SERVICES.items()
            ]
            assert [health.reason for health in found] == ["DatabaseNotWritable", "DatabaseUnavailable"]
            assert await api.validates(token)
        finally:
            await asyncio.to_thread(database.switch_over)

        for name, kind in SERVICES.items():
            await api.until(kind, name, lambda obj: health_of(obj).verdict is Verdict.WORKING, 2 * RECOVERY_LIMIT)

        async with running_load(api, writes_to_keystone=True) as load:
            assert not [item.error for item in load.attempts if item.error]


async def test_renewed_client_certificates_reach_the_pods_without_a_restart(site, database, client_issuer):
    """The servers stop trusting the previous root, so only a renewed certificate can log in."""
    for account in database.primary.sql("SELECT DISTINCT User FROM mysql.db").split():
        database.primary.sql(f"ALTER USER '{account}' REQUIRE X509")

    async with session(site) as api, running_load(api, writes_to_keystone=True) as load:
        pods = await api.pod_restarts()

        previous_root = client_issuer.pem
        await asyncio.to_thread(client_issuer.root.renew)
        trust(database, site.authority.pem + previous_root + client_issuer.pem)

        for name in SERVICES:
            certificate = Certificate(site.cluster.kubectl, f"{name}-db-client")
            await asyncio.to_thread(certificate.renew)

            renewed = certificate.files()["tls.crt"]
            served = f"{name}-served-database"
            await api.until(resources.SECRETS, served, lambda obj, new=renewed: secret_data(obj)["tls.crt"] == new)

        await load.outlasts_connections()
        trust(database, site.authority.pem + client_issuer.pem)
        await load.outlasts_connections()

        assert not [item.error for item in load.attempts if item.error]
        assert await api.pod_restarts() == pods


def test_flux_finds_no_drift(site):
    diff = site.flux.diff()
    assert (diff.code, diff.output.strip()) == (0, ""), diff
