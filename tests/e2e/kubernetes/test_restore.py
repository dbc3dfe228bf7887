"""Lost statuses, Secrets and clusters, on kube-apiserver with Keystone on MariaDB. Real logins are the judge."""

import asyncio
from types import SimpleNamespace

import pytest
from tests.docs.commands import blocks, missing_lines
from tests.e2e import example
from tests.e2e.cloud import BACKEND, KEYSTONE, OURS, Cloud, cloud, condition, holds
from tests.e2e.kubernetes import restoring
from tests.e2e.kubernetes.cluster import cluster
from tests.guarantees.restores import losses
from tests.real.database import NAME, USER
from tests.real.mariadb import mariadb
from tests.waiting import until

from moorage.core.meta import Key
from moorage.keystone.delivery.inputs.observe_files import mounted_secret
from moorage.keystone.types.backend import KIND
from moorage.kube import resources

pytestmark = [pytest.mark.conformance, pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]
PROJECT = OURS["KeystoneProject"]


def project(name, **spec):
    spec = {
        "keystoneRef": {"name": "keystone"},
        "domainName": "planetexpress",
        "groups": [{"backendRef": {"name": example.BACKEND}, "name": "ship_crew", "roles": ["member"]}],
        **spec,
    }
    metadata = {"name": name, "namespace": "openstack"}
    return {"apiVersion": PROJECT.api_version, "kind": PROJECT.kind, "metadata": metadata, "spec": spec}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """A Keystone whose backend holds an edit that has lost the filter for a leaver."""
    with (
        mariadb(tmp_path_factory.mktemp("mariadb")) as database,
        cluster(tmp_path_factory.mktemp("cluster")) as running,
    ):
        documents = example.manifests(running.directory)
        login = {"username": USER, "password": database.password}
        metadata = {"name": "keystone-db", "namespace": "openstack"}
        documents.append({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": login})

        connection = {
            "host": "127.0.0.1",
            "port": database.port,
            "database": NAME,
            "secretRef": {"name": "keystone-db"},
        }
        example.of_kind(documents, "Keystone")["spec"] |= {"database": connection, **example.NO_SCHEDULED_WORK}

        found = SimpleNamespace(cluster=running, documents=documents)
        asyncio.run(_deploy(found))
        yield found


async def _deploy(site):
    async with cloud(site.cluster.api.kubeconfig) as api:
        teams = [project("kept"), project("removed-later"), project("being-deleted")]
        restoring.write_manifests(site.cluster, [*site.documents, *teams])
        await until(lambda: _applies(site.cluster), seconds=90)

        await api.until(KEYSTONE, "keystone", lambda obj: condition(obj, "KeystoneAPIReady")[0])
        service = await api.client.get(resources.SERVICES, api.key("keystone"))
        site.cluster.name("keystone.openstack.svc.cluster.local", service["spec"]["clusterIP"])
        for team in teams:
            await api.until(PROJECT, team["metadata"]["name"], holds("Ready"))

        site.before_the_filter = await api.ready(example.BACKEND)
        await restoring.hold_lost_filter(api, example.of_kind(site.documents, "KeystoneIdentityBackend"))


async def _applies(running):
    """The webhooks may not be served yet."""
    return (await restoring.run(running, "moorage apply -f cloud")).returncode == 0


@pytest.fixture
async def api(site):
    async with cloud(site.cluster.api.kubeconfig) as opened:
        yield opened


async def can_use(api, name):
    scope = {"project": {"name": name, "domain": {"name": "planetexpress"}}}
    return (await Cloud(api.client).login("fry", "fry", scope=scope)).status == 201


def backend_subject(api):
    key = Key("openstack", example.BACKEND)
    return SimpleNamespace(client=api.client, kind=KIND, key=key, stored=lambda: api.client.get(BACKEND, key))


@pytest.mark.parametrize("loss", [losses.emptied_status, losses.older_status])
async def test_lost_status_under_a_running_operator(site, api, loss):
    revision = await api.revision()

    await loss(backend_subject(api), site.before_the_filter, None)
    await restoring.until_held(api)

    assert await restoring.logins(api) == [201, 401]
    assert await can_use(api, "kept")
    assert await api.revision() == revision


async def test_deleted_files_are_rebuilt(api):
    name = mounted_secret(await api.client.get(resources.DEPLOYMENTS, api.key("keystone")), "domains")
    before = await api.client.get(resources.SECRETS, api.key(name))

    await api.client.delete(resources.SECRETS, api.key(name))
    rebuilt = await api.until(resources.SECRETS, name, bool, limit=60)

    assert rebuilt["data"] == before["data"]
    await restoring.until_held(api)
    assert await restoring.logins(api) == [201, 401]


async def test_the_guide(site, api):
    running = site.cluster
    waits = {
        "metadata": {
            "finalizers": [
                *(await api.client.get(PROJECT, api.key("being-deleted")))["metadata"]["finalizers"],
                "example.org/waits",
            ]
        }
    }
    await api.client.patch(PROJECT, api.key("being-deleted"), waits)
    await api.client.delete(PROJECT, api.key("being-deleted"))
    await api.until(PROJECT, "being-deleted", lambda obj: len(obj["metadata"]["finalizers"]) == 1)
    token = (await api.login("fry", "fry")).token

    saved = await restoring.follow(running, "1. Back up")
    await api.client.delete(PROJECT, api.key("removed-later"))
    await api.gone(PROJECT, "removed-later")
    restored = await restoring.lose_and_restore(running, api)

    for heading, done in (("1. Back up", saved), ("2. Restore", restored)):
        [shown] = blocks(restoring.GUIDE, heading, "text")
        assert not missing_lines(shown.replace("2 resources", "5 resources"), done.stdout + done.stderr)

    restoring.write_manifests(running, [*site.documents, project("kept")])
    resumed = await restoring.follow(running, "3. Resume")
    await restoring.until_keystone_serves(api)
    await api.until(PROJECT, "kept", holds("Ready"))

    assert await restoring.logins(api) == [201, 401]
    assert await Cloud(api.client).validates(token)
    assert [await can_use(api, name) for name in ("kept", "removed-later", "being-deleted")] == [True, False, False]

    printed = resumed.stderr.split("`")[1]
    assert (await restoring.run(running, f"{printed}; moorage resume --restored -f cloud")).returncode == 0
    await api.gone(PROJECT, "removed-later")
    assert not await can_use(api, "removed-later")


async def test_restore_without_statuses_and_owners(site, api):
    async with restoring.operator_stopped(site.cluster, api):
        await losses.restore_by_velero(backend_subject(api), None, None)

    await restoring.until_keystone_serves(api)
    await api.until(PROJECT, "kept", holds("Ready"))

    assert await restoring.logins(api) == [201, 401]
    assert await can_use(api, "kept")
