"""The account of a `clusterRef`, judged by logins to a real MariaDB. A stand-in plays mariadb-operator."""

import base64
import subprocess
from dataclasses import dataclass
from urllib.parse import unquote, urlsplit

import pytest
from tests.e2e.cloud import Cloud, condition
from tests.keystone.service import optional_apis as apis
from tests.openstack.managed_database import CHILDREN, Service, only_keystone, service
from tests.real.mariadb import CLIENT, MariaDb, mariadb
from tests.real.mariadb_operator import SqlControllers

from moorage.core.meta import owner_reference, ref_of
from moorage.core.secret_data import secret_data
from moorage.openstack.external.kinds import DATABASE, GRANT, MARIADB, USER
from moorage.openstack.kinds import DEPLOYMENT, POD, SECRET

__all__ = ["service"]
pytestmark = pytest.mark.e2e

variant = pytest.mark.acceptance
both_services = pytest.mark.parametrize("service", ["keystone", pytest.param("cinder", marks=variant)], indirect=True)
ISSUED = {"username": "issued", "password": "for-an-hour"}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with mariadb(tmp_path_factory.mktemp("mariadb")) as running:
        yield running


@dataclass
class Site:
    service: Service
    server: MariaDb
    operator: SqlControllers

    @property
    def client(self):
        return self.service.client

    @property
    def name(self):
        return self.service.key.name

    @property
    def cloud(self):
        return Cloud(self.client, self.service.key.namespace)

    async def settle(self):
        await self.service.harness.drive()
        while await self.operator.reconcile():
            await self.service.harness.drive()

    async def edit(self, **database):
        await self.client.patch(self.service.kind, self.service.key, {"spec": {"database": database}})

    async def store(self, **values):
        name = (await self.service.get(self.service.kind))["spec"]["database"]["secretRef"]["name"]
        data = {key: base64.b64encode(value.encode()).decode() for key, value in values.items()}
        await self.client.patch(SECRET, self.cloud.key(name), {"data": data})

    async def condition(self, type_="Ready"):
        return condition(await self.service.get(self.service.kind), type_)

    async def login_of_pods(self):
        secret = await self.client.get(SECRET, self.cloud.key(f"{self.name}-db-connection"))
        url = urlsplit(secret_data(secret)["connection"].decode())
        return unquote(url.username), unquote(url.password)

    def can_write(self, user, password):
        argv = [CLIENT, "--no-defaults", "--host=127.0.0.1", f"--port={self.server.port}", f"--user={user}", "data"]
        statement = b"CREATE OR REPLACE TABLE written (id INT)"
        done = subprocess.run(argv, input=statement, env={"MYSQL_PWD": password}, capture_output=True, check=False)
        return done.returncode == 0

    def add_account(self, username, password):
        self.server.sql(f"GRANT ALL ON data.* TO '{username}'@'%' IDENTIFIED BY '{password}'")

    def accounts(self):
        return self.server.sql("SELECT User FROM user WHERE Host = '%'").split()

    async def as_an_earlier_release(self, password):
        """Leave the User and the Grant of release 0.7, which have the service's name and no cleanupPolicy."""
        await self.store(password=password)
        stored = await self.service.get(self.service.kind)
        metadata = {**self.service.key._asdict(), "ownerReferences": [owner_reference(ref_of(stored))]}
        specs = {
            USER: {
                "passwordSecretKeyRef": {"name": stored["spec"]["database"]["secretRef"]["name"], "key": "password"}
            },
            GRANT: {"privileges": ["ALL PRIVILEGES"], "database": "data", "table": "*", "username": self.name},
        }

        for kind, spec in specs.items():
            await self.client.apply(kind, {"metadata": metadata, "spec": {"mariaDbRef": {"name": "db"}, **spec}})
        await self.operator.reconcile()

    async def delete_service(self):
        await self.client.delete(self.service.kind, self.service.key)
        for kind in CHILDREN:
            await self.cloud.until(kind, self.name, lambda child: "deletionTimestamp" in child["metadata"])
        await self.operator.reconcile()

    async def start_pod(self, name):
        template = (await self.service.get(DEPLOYMENT))["spec"]["template"]
        key = self.cloud.key(name)
        await self.client.create(POD, {**template, "metadata": {**template["metadata"], **key._asdict()}})
        await self.client.patch(POD, key, {"status": {"phase": "Running"}}, subresource="status")

    async def use_dynamic_credentials(self):
        self.add_account(**ISSUED)
        await self.store(**ISSUED)
        await self.edit(credentialsMode="Dynamic")

    def fail_trials(self, *, failing=True):
        self.service.harness.jobs_fail = failing


@pytest.fixture
async def site(service, server):
    """A service on an empty server, before its first reconcile."""
    found = Site(service, server, SqlControllers(service.client, lambda _, text: server.sql(text)))
    server.sql("".join(f"DROP USER '{name}'@'%';" for name in found.accounts()) + "CREATE OR REPLACE DATABASE data")
    await apis.provide(service.client, MARIADB, service.key._replace(name="db"))
    return found


@both_services
async def test_existing_account_is_neither_reset_nor_dropped(site):
    site.add_account(site.name, "of-the-old-cloud")

    await site.settle()
    assert site.can_write(*await site.login_of_pods())
    assert site.can_write(site.name, "of-the-old-cloud")

    await site.delete_service()
    assert site.accounts() == [site.name]
    assert site.can_write(site.name, "of-the-old-cloud")


@only_keystone
async def test_account_of_an_earlier_release_is_used_and_never_dropped(site):
    await site.as_an_earlier_release("lasting")

    await site.settle()
    assert await site.login_of_pods() == (site.name, "lasting")
    assert site.accounts() == [site.name]

    await site.delete_service()
    assert site.can_write(site.name, "lasting")


@only_keystone
async def test_account_of_an_earlier_release_is_protected_while_the_server_is_not_ready(site):
    await site.as_an_earlier_release("lasting")
    await apis.report(site.client, MARIADB, site.cloud.key("db"), apis.condition("Ready", "False"))
    await site.service.harness.drive()

    for kind in (GRANT, USER):
        await site.client.delete(kind, site.service.key)
    await site.operator.reconcile()
    assert site.can_write(site.name, "lasting")


@variant
async def test_deleting_an_earlier_user_moves_the_pods_once_the_new_account_exists(site):
    await site.as_an_earlier_release("lasting")
    await site.settle()

    await site.client.delete(USER, site.service.key)
    await site.service.harness.drive()
    assert await site.login_of_pods() == (site.name, "lasting")

    await site.settle()
    user, password = await site.login_of_pods()
    assert user != site.name
    assert site.can_write(user, password)
    assert site.can_write(site.name, "lasting")


@only_keystone
async def test_recreated_account_gets_its_privileges_again(site):
    await site.settle()

    await site.client.delete(USER, site.service.key)
    await site.operator.reconcile()
    await site.settle()
    assert site.can_write(*await site.login_of_pods())


@variant
@only_keystone
async def test_restored_service_finds_its_account(site):
    await site.settle()
    before = await site.service.get(site.service.kind)
    accounts = site.accounts()
    for kind in CHILDREN:  # the cluster is lost, and the server is not
        await site.client.patch(kind, site.service.key, {"metadata": {"finalizers": None}})
    await site.client.delete(site.service.kind, site.service.key, propagation="Foreground")
    await site.cloud.gone(site.service.kind, site.name)

    await site.client.create(site.service.kind, {"metadata": site.service.key._asdict(), "spec": before["spec"]})
    await site.settle()
    assert site.accounts() == accounts
    assert site.can_write(*await site.login_of_pods())


async def test_password_from_a_file_works_and_rotates_without_a_label(site):
    for password in ("first", "second"):
        await site.store(password=f"{password}\n")
        await site.settle()

        user, used = await site.login_of_pods()
        assert used == password
        assert site.can_write(user, password)
        assert (await site.condition())[0] == "True"


@only_keystone
@pytest.mark.parametrize(
    "password", ["back\\slash", *(pytest.param(text, marks=variant) for text in ("it's", "café", "two\nlines", ""))]
)
async def test_unusable_password_does_not_reach_the_account(site, password):
    await site.settle()
    login = await site.login_of_pods()

    await site.store(password=password)
    await site.settle()
    await site.operator.resync()
    assert await site.login_of_pods() == login
    assert site.can_write(*login)
    assert (await site.condition("SecretsReady"))[1] == "WaitingForDBCredentials"


@only_keystone
async def test_password_waits_for_a_change_that_fails_its_trial(site):
    await site.settle()
    login = await site.login_of_pods()

    site.fail_trials()
    await site.store(password="next")
    await site.edit(port=1)
    await site.settle()
    assert await site.login_of_pods() == login
    assert site.can_write(*login)

    site.fail_trials(failing=False)
    await site.edit(port=None)
    await site.settle()
    assert await site.login_of_pods() == (login[0], "next")
    assert site.can_write(login[0], "next")


@only_keystone
async def test_password_waits_for_a_server_that_is_not_ready(site):
    await site.settle()

    await apis.report(site.client, MARIADB, site.cloud.key("db"), apis.condition("Ready", "False"))
    await site.store(password="next")
    await site.settle()
    assert site.can_write(*await site.login_of_pods())

    await apis.report(site.client, MARIADB, site.cloud.key("db"), apis.condition("Ready"))
    await site.settle()
    user, password = await site.login_of_pods()
    assert password == "next"
    assert site.can_write(user, password)


async def test_static_account_is_dropped_once_no_pod_uses_it(site):
    await site.settle()
    static = await site.login_of_pods()
    await site.start_pod("old")

    await site.use_dynamic_credentials()
    await site.settle()
    await site.operator.resync()
    await site.start_pod("new")
    assert site.can_write(*static)
    assert "credentialsMode is Dynamic" in (await site.condition("DatabaseReady"))[2]

    await site.client.patch(POD, site.cloud.key("old"), {"status": {"phase": "Succeeded"}}, subresource="status")
    await site.settle()
    assert site.accounts() == ["issued"]
    assert site.can_write(*await site.login_of_pods())
    assert not await site.cloud.exists(SECRET, f"{site.name}-sql-account")
    assert await site.condition("DatabaseReady") == ("True", "DatabaseSynced", "")


@only_keystone
async def test_static_account_stays_while_the_dynamic_one_fails_its_trial(site):
    await site.settle()
    static = await site.login_of_pods()

    site.fail_trials()
    await site.use_dynamic_credentials()
    await site.settle()
    assert await site.login_of_pods() == static
    assert site.can_write(*static)


@variant
@only_keystone
async def test_pods_return_to_a_static_account_once_it_exists(site):
    await site.use_dynamic_credentials()
    await site.settle()

    await site.store(password="lasting")
    await site.edit(credentialsMode="Static")
    await site.service.harness.drive()
    assert await site.login_of_pods() == tuple(ISSUED.values())

    await site.settle()
    user, password = await site.login_of_pods()
    assert (user != "issued", password) == (True, "lasting")
    assert site.can_write(user, password)


@only_keystone
async def test_account_of_an_earlier_release_is_reported_under_dynamic_credentials(site):
    await site.as_an_earlier_release("lasting")
    await site.settle()

    await site.use_dynamic_credentials()
    await site.settle()
    assert f'the SQL account "{site.name}" stays because' in (await site.condition("DatabaseReady"))[2]
    assert (await site.condition())[0] == "True"
    assert site.name in site.accounts()


@only_keystone
async def test_advice_about_foreign_objects_keeps_their_data_and_account(site):
    site.add_account(site.name, "of-the-old-cloud")
    site.server.sql("CREATE TABLE data.project (id INT); INSERT INTO data.project VALUES (7)")
    await site.client.create(
        SECRET, {"metadata": site.cloud.key("old")._asdict(), "stringData": {"p": "of-the-old-cloud"}}
    )
    specs = {
        DATABASE: {"name": "data"},
        USER: {"passwordSecretKeyRef": {"name": "old", "key": "p"}},
        GRANT: {"privileges": ["ALL PRIVILEGES"], "database": "data", "username": site.name},
    }
    for kind, spec in specs.items():
        manifest = {"metadata": site.service.key._asdict(), "spec": {"mariaDbRef": {"name": "db"}, **spec}}
        await site.client.create(kind, manifest)
    await site.settle()

    for kind in specs:
        _, reason, message = await site.condition("DatabaseReady")
        assert (reason, message.split()[0]) == ("ForeignObject", kind.kind)

        if "first set its spec.cleanupPolicy to Skip" in message:
            await site.client.patch(kind, site.service.key, {"spec": {"cleanupPolicy": "Skip"}})
        await site.client.delete(kind, site.service.key)
        await site.operator.reconcile()
        await site.settle()

    assert site.server.sql("SELECT id FROM data.project") == "7\n"
    assert site.can_write(site.name, "of-the-old-cloud")
    assert site.can_write(*await site.login_of_pods())


@variant
@only_keystone
async def test_static_account_stays_while_the_dynamic_secret_declares_it(site):
    await site.service.harness.drive()
    await site.operator.reconcile()
    [account] = site.accounts()

    await site.store(username=f"{account}\n")
    await site.edit(credentialsMode="Dynamic")
    await site.settle()
    assert site.can_write(*await site.login_of_pods())
