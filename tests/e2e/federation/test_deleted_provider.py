"""Single sign-on on a deployed Keystone with MariaDB: a lost block stops no login, and a deletion ends all access."""

import asyncio
from types import SimpleNamespace

import pytest
from tests.delegation.federated import trust_works
from tests.delegation.harness import running_service
from tests.e2e import example
from tests.e2e.cloud import BACKEND, KEYSTONE, holds
from tests.e2e.databases.support import credentials
from tests.e2e.federation import manifests
from tests.e2e.federation.federated_keystone import ACME
from tests.e2e.federation.machine import federated_machine, on_server
from tests.keystone.offboarding.logins import ec2_key, ec2_works, logs_in, s3_works
from tests.real.delegation.cloud import Cloud, User
from tests.real.keystone import PASSWORD
from tests.real.mariadb import mariadb

from moorage.core.edits import held_change_of
from moorage.demo.servers.process import poll

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]
PROJECT = {
    "remote": [{"type": "HTTP_OIDC_SUB"}],
    "local": [{"projects": [{"name": "lab", "roles": [{"name": "member"}]}]}],
}
EVERYTHING = {"application credential", "trust", "ec2", "s3", "grant"}


@pytest.fixture
def database(tmp_path_factory):
    with mariadb(tmp_path_factory.mktemp("mariadb")) as started:
        yield started


@pytest.fixture
def machine(tmp_path_factory):
    with federated_machine(tmp_path_factory.mktemp("deleted")) as running:
        yield running


class Holder:
    """A federated user's unattended access to one project."""

    @classmethod
    async def of(cls, service, token, details, project_id):
        self = cls()
        self.service = service
        self.cloud = cloud = service.cloud

        user = User(cloud, details["id"], details["name"], details["domain"]["id"], project_id)
        user.token = cloud.login("token", {"id": token}, user.scope)

        self.credential_id, _ = user.application_credential()
        self.trust = user.trust(cloud.bob)
        self.key = ec2_key(user, user.token)
        self.grant = await service.grant(user)
        return self

    async def working(self):
        results = {
            "application credential": logs_in(
                self.cloud, "application_credential", {"id": self.credential_id, "secret": PASSWORD}
            ),
            "trust": trust_works(self.cloud.bob, self.trust),
            "ec2": ec2_works(self.cloud, self.key),
            "s3": s3_works(self.cloud, self.key),
            "grant": (await self.service.redeem(self.grant)).status == 200,
        }
        return {name for name, works in results.items() if works}


async def serve(machine, api, database):
    """Deploy Keystone with the password that `Cloud` expects, and return the clients of both."""
    _, admin, _ = manifests.keystone_manifests(machine.base, "")
    admin["stringData"] = {"password": PASSWORD}
    spec = on_server(database, 1) | {"uwsgi": example.QUICK["uwsgi"]}

    env = await machine.serve(api, admin, credentials(database.password), keystone=spec)
    await api.until(KEYSTONE, "keystone", holds("Ready"))
    cloud = Cloud(SimpleNamespace(url=env.keystone))
    cloud.account.assign("admin")
    return env, cloud


async def test_access_ends_with_the_backend_and_returns_with_it(machine, api, database, tmp_path):
    env, cloud = await serve(machine, api, database)
    *secrets, backend = machine.documents(ACME)
    backend["spec"]["domain"].pop("deletionPolicy", None)
    backend["spec"]["mappings"].append(PROJECT)
    await api.apply([*secrets, backend])
    await api.until(BACKEND, ACME, holds("Ready"))

    federation = (await api.client.get(KEYSTONE, api.key("keystone")))["spec"]["federation"]
    await api.client.patch(KEYSTONE, api.key("keystone"), {"spec": {"federation": None}})
    assert held_change_of(await api.until(KEYSTONE, "keystone", held_change_of)).cause == "UnsafeEdit"
    await api.rolled()

    token = await env.token_of(ACME)
    alice = (await env.token_details(token))["user"]
    domain_id = alice["domain"]["id"]
    projects = {name: cloud.create("project", domain_id=domain_id) for name in ("added group", "mapped group")}
    projects["rule"] = cloud.call("GET", f"/projects?name=lab&domain_id={domain_id}")["projects"][0]["id"]

    groups = {"added group": cloud.create("group"), "mapped group": alice["OS-FEDERATION"]["groups"][0]["id"]}
    cloud.call("PUT", f"/groups/{groups['added group']}/users/{alice['id']}")
    for name, group in groups.items():
        cloud.call("PUT", f"/projects/{projects[name]}/groups/{group}/roles/{cloud.roles['member']}")

    async with running_service(cloud, tmp_path / "service") as service:
        await service.register()
        holders = {name: await Holder.of(service, token, alice, id) for name, id in projects.items()}

        async def working():
            return {name: await holder.working() for name, holder in holders.items()}

        assert await working() == dict.fromkeys(holders, EVERYTHING)

        await machine.detach(api, ACME)
        await api.rolled()
        assert await holders["rule"].working() == await holders["added group"].working() == set()

        mapped = holders["mapped group"]
        await asyncio.to_thread(poll, lambda: not s3_works(cloud, mapped.key), what="the login to expire", limit=90)
        assert await mapped.working() == set()

        await api.client.patch(KEYSTONE, api.key("keystone"), {"spec": {"federation": federation}})
        await api.apply([backend])
        await api.until(BACKEND, ACME, holds("Ready"))

        assert await working() == dict.fromkeys(holders, EVERYTHING)
        assert (await env.token_details(await env.token_of(ACME)))["user"]["id"] == alice["id"]
