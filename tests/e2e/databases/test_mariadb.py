"""No login fails on two Keystone replicas with MariaDB during rotations, scaling, attaching and faults.

The tests share one Keystone, and each leaves it Ready. Clients log in through the Service.
"""

import asyncio
from collections.abc import Iterator

import ldap3
import pytest
from tests.e2e import example
from tests.e2e.cloud import BACKEND, KEYSTONE, Cloud, condition, holds
from tests.e2e.databases.support import (
    DB_SECRET,
    continuous_logins,
    login_clients,
    on_server,
    rollout,
    simultaneous_logins,
)
from tests.e2e.one_machine.machine import Machine
from tests.real.certificates import Authority
from tests.real.mariadb import RELEASE_11_8, MariaDb, mariadb

from moorage.core.meta import JsonObject
from moorage.kube import resources

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]
API = "app.kubernetes.io/component=api"


@pytest.fixture(scope="module")
def database(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MariaDb]:
    """MariaDB 11.8 with default settings and an empty database."""
    with mariadb(tmp_path_factory.mktemp("mariadb"), Authority(), suite=RELEASE_11_8) as served:
        yield served


@pytest.fixture
async def env(moorage_up: Machine, database: MariaDb, api: Cloud) -> Cloud:
    """The Keystone with its directory, Ready."""
    namespaces = (await api.client.list(resources.NAMESPACES)).items
    if api.namespace not in {item["metadata"]["name"] for item in namespaces}:
        await api.apply(on_server(database, moorage_up.directory, 2))
    await api.until(KEYSTONE, "keystone", holds("Ready"))
    await api.ready(example.BACKEND)
    return api


async def _job(env: Cloud, name: str) -> str:
    """The UID of the Job with this name."""
    return str((await env.client.get(resources.JOBS, env.key(name)))["metadata"]["uid"])


async def _pods(env: Cloud) -> set[str]:
    """The UIDs of the API pods that are not terminating."""
    items = (await env.client.list(resources.PODS, env.namespace, labels=API)).items
    return {item["metadata"]["uid"] for item in items if not item["metadata"].get("deletionTimestamp")}


async def test_directory_users_log_in_at_both_replicas(env: Cloud) -> None:
    logins, serving = 4, False
    async with continuous_logins(login_clients(env)) as results:
        while not serving:  # the forwarder picks the replica, so continue until each has served a login
            await results.reaches(logins)
            serving = await _each_served_a_login(env)
            logins += 4
    results.assert_no_failures()
    assert (await env.login("leela", "fry")).status == 401


@pytest.mark.acceptance
async def test_simultaneous_logins_succeed(env: Cloud, database: MariaDb) -> None:
    assert database.sql("SELECT @@innodb_snapshot_isolation").strip() == "1"
    assert await simultaneous_logins(env, database) == {201: 200, 401: 25}


async def _each_served_a_login(env: Cloud) -> bool:
    for pod in (await env.client.list(resources.PODS, env.namespace, labels=API)).items:
        if pod["metadata"].get("deletionTimestamp"):
            continue
        lines = [line async for line in env.client.logs(env.key(pod["metadata"]["name"]))]
        if not any('"POST /v3/auth/tokens' in line and " 201 " in line for line in lines):
            return False
    return True


async def test_disruption_budget_service_and_network_policy_match_the_spec(
    env: Cloud, database: MariaDb, moorage_up: Machine
) -> None:

    async def spec(rt: resources.ResourceType) -> JsonObject:
        found: JsonObject = (await env.client.get(rt, env.key("keystone")))["spec"]
        return found

    assert (await spec(resources.PDBS))["minAvailable"] == 1
    service = await spec(resources.SERVICES)
    assert service["selector"]["app.kubernetes.io/component"] == "api"
    assert [port["port"] for port in service["ports"]] == [5000]
    policy = await spec(resources.NETWORK_POLICIES)
    assert {"namespaceSelector": {"matchLabels": {"clients": "yes"}}} in policy["ingress"][0]["from"]
    open_ports = {port["port"] for rule in policy["egress"] for port in rule["ports"]}
    assert {database.port, moorage_up.directory.port, 53} <= open_ports


@pytest.mark.case("B09", "C15")
@pytest.mark.acceptance
async def test_new_bind_password_rolls_once_without_a_failed_login(env: Cloud, moorage_up: Machine) -> None:
    """The directory accepts both passwords during the rollout."""
    revision, jobs = await env.revision(), await env.jobs()
    async with continuous_logins(login_clients(env)) as logins:
        await asyncio.to_thread(_bind_passwords, moorage_up, [example.BIND_PASSWORD, "better-news"])
        await env.set_secret("planetexpress-bind", password="better-news")
        await env.until(BACKEND, example.BACKEND, holds("ConfigProjected", "False"))
        await env.ready(example.BACKEND)
        await asyncio.to_thread(_bind_passwords, moorage_up, ["better-news"])
        await env.until(KEYSTONE, "keystone", holds("Ready"))
    logins.assert_no_failures()
    assert await env.revision() == revision + 1
    assert await env.jobs() == jobs


def _bind_passwords(moorage_up: Machine, values: list[str]) -> None:
    with moorage_up.directory.connection() as connection:
        connection.modify(example.READER, {"userPassword": [(ldap3.MODIFY_REPLACE, values)]})


async def test_scaling_causes_no_rollout_and_no_failed_login(env: Cloud) -> None:
    revision = await env.revision()
    async with continuous_logins(login_clients(env)) as logins:
        for count in (3, 2):
            await env.client.patch(KEYSTONE, env.key("keystone"), {"spec": {"deployment": {"replicas": count}}})
            text = f"{count} replicas run"
            await env.until(
                KEYSTONE,
                "keystone",
                lambda obj, text=text: holds("Ready")(obj) and condition(obj, "DeploymentReady")[2] == text,
            )
    logins.assert_no_failures()
    assert await env.revision() == revision


async def test_fernet_rotation_keeps_old_tokens_valid_without_a_rollout(env: Cloud, moorage_up: Machine) -> None:
    revision, pods, name = await env.revision(), await _pods(env), "keystone-fernet-keys"
    token = (await env.administrator()).token
    before = (await env.client.get(resources.SECRETS, env.key(name)))["data"]
    async with continuous_logins(login_clients(env)) as logins:
        await asyncio.to_thread(moorage_up.run, "rotate", "Keystone/keystone", "-n", env.namespace, "--keys", "fernet")
        rotated = await env.until(resources.SECRETS, name, lambda obj: obj["data"] != before)
        await env.until(KEYSTONE, "keystone", holds("FernetKeysReady", "True", "FernetKeysRotated"))
        await logins.reaches(10)
    logins.assert_no_failures()
    assert rotated["data"]["2"] == before["0"]
    assert rotated["data"]["1"] == before["1"]
    assert await _valid(env, token)
    assert (await env.revision(), await _pods(env)) == (revision, pods)


async def _valid(env: Cloud, token: str) -> bool:
    """Whether an old and a new token both validate, repeatedly so as to reach each replica."""
    now = (await env.administrator()).token
    return all([await env.validates(text) for text in (token, now) for _ in range(4)])


@pytest.mark.acceptance
async def test_new_admin_password_reruns_only_bootstrap(env: Cloud) -> None:
    revision, schema = await env.revision(), await _job(env, "keystone-db-sync")
    for password, other in (("changed-by-hand", example.ADMIN_PASSWORD), (example.ADMIN_PASSWORD, "changed-by-hand")):
        before = await _job(env, "keystone-bootstrap")
        await env.set_secret("keystone-admin", password=password)
        await env.until(
            resources.JOBS, "keystone-bootstrap", lambda job, before=before: job["metadata"]["uid"] != before
        )
        await env.until(KEYSTONE, "keystone", holds("BootstrapReady"))
        assert (await env.login("admin", password, domain="Default")).status == 201
        assert (await env.login("admin", other, domain="Default")).status == 401
    assert await _job(env, "keystone-db-sync") == schema
    assert await env.revision() == revision
    await env.ready(example.BACKEND)


@pytest.mark.case("C15")
@pytest.mark.acceptance
async def test_attach_and_detach_rerun_no_job_and_fail_no_login(env: Cloud, moorage_up: Machine) -> None:
    revision, jobs = await env.revision(), await env.jobs()
    second = example.backend(moorage_up.directory, "second")
    async with continuous_logins(login_clients(env)) as logins:
        await env.apply([second])
        await env.ready("second")
        assert (await env.login("leela", "leela", domain="second")).status == 201
        await env.client.delete(BACKEND, env.key("second"))
        await env.gone(BACKEND, "second")
        await env.until(KEYSTONE, "keystone", holds("Ready"))
    logins.assert_no_failures()
    assert await env.revision() == revision + 2
    assert await env.jobs() == jobs


async def test_wrong_database_password_is_reported_while_old_pods_serve(env: Cloud, database: MariaDb) -> None:
    revision = await env.revision()
    async with continuous_logins(login_clients(env)) as logins:
        await env.set_secret(DB_SECRET, password="wrong-one")
        stuck = await env.until(KEYSTONE, "keystone", lambda obj: "denied" in condition(obj, "DatabaseReady")[2])
        await env.set_secret(DB_SECRET, password=database.password)
        await env.until(KEYSTONE, "keystone", holds("Ready"))
    logins.assert_no_failures()
    assert await env.revision() == revision
    message = condition(stuck, "Ready")[2]
    assert f"database 127.0.0.1:{database.port}: Access denied for user 'keystone'" in message
    assert "wrong-one" not in str(stuck)


@pytest.mark.acceptance
async def test_database_outage_is_reported_and_changes_nothing(env: Cloud, database: MariaDb) -> None:
    state = (await env.revision(), await _pods(env), await env.jobs(), await env.projected())
    database.stop()
    try:
        down = await env.until(KEYSTONE, "keystone", holds("KeystoneAPIReady", "False", "DatabaseUnavailable"))
        assert f"MySQL at 127.0.0.1:{database.port}" in condition(down, "Ready")[2]
        backend = await env.client.get(BACKEND, env.key(example.BACKEND))
        assert condition(backend, "ConfigProjected")[0] == "True"
        assert condition(backend, "DomainReady")[0] == "True"
    finally:
        database.start()
    await env.until(KEYSTONE, "keystone", holds("Ready"))
    await env.ready(example.BACKEND)
    assert (await env.login("leela", "leela")).status == 201
    assert (await env.revision(), await _pods(env), await env.jobs(), await env.projected()) == state


@pytest.mark.acceptance
async def test_mutual_tls_is_switched_on_without_a_failed_login(env, database, tmp_path):
    certificate, key = database.authority.issue(tmp_path, "client")
    files = {"ca.crt": database.authority.pem.decode(), "tls.crt": certificate.read_text(), "tls.key": key.read_text()}
    refs = {"caBundleSecretRef": {"name": "db-tls"}, "clientCertSecretRef": {"name": "db-tls"}}

    async def set_tls(tls):
        await env.client.patch(KEYSTONE, env.key("keystone"), {"spec": {"database": {"tls": tls}}})

    since = await env.revision()
    async with continuous_logins(login_clients(env)) as logins:
        await set_tls(refs)
        await env.until(KEYSTONE, "keystone", holds("DatabaseTLSReady", "False", "MissingCertificateRefs"))
        metadata = {"name": "db-tls", "namespace": env.namespace}
        await env.client.apply(resources.SECRETS, {"metadata": metadata, "stringData": files})
        await rollout(env, since)
        await logins.reaches(2)
    logins.assert_no_failures()
    try:
        database.sql("ALTER USER 'keystone'@'%' REQUIRE X509; KILL USER 'keystone'")
        assert (await env.administrator()).status == 201
    finally:
        database.sql("ALTER USER 'keystone'@'%' REQUIRE NONE")
