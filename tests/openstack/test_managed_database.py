"""mariadb-operator gets no reason to drop the database of a Keystone or a Cinder, and its status freezes neither."""

import pytest
from tests.e2e.cloud import condition
from tests.keystone.service import optional_apis as apis
from tests.openstack.managed_database import CHILDREN, only_keystone, service

from moorage.core.meta import is_terminating
from moorage.keystone.service.rules.takeover import FINALIZERS
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.kube.client import Client
from moorage.kube.errors import Forbidden, Invalid
from moorage.openstack.external.kinds import DATABASE, MARIADB, PUSH_SECRET
from moorage.openstack.kinds import DEPLOYMENT, JOB

__all__ = ["service"]
pytestmark = pytest.mark.slow

INHERITED = {"mariaDbRef": {"name": "db"}, "name": "data", "characterSet": "utf8", "collate": "utf8_general_ci"}
PROTECTED = {**INHERITED, "cleanupPolicy": "Skip"}


async def test_inherited_database_is_protected_first_and_keeps_its_character_set(service):
    await service.inherit(DATABASE, INHERITED)
    await service.harness.drive()
    assert condition(await service.get(service.kind), "DatabaseReady")[1] == "ClusterNotReady"
    assert (await service.get(DATABASE))["spec"] == PROTECTED

    await apis.provide(service.client, MARIADB, service.key._replace(name="db"))
    await service.become_ready_on("db")
    assert (await service.get(DATABASE))["spec"] == PROTECTED


async def test_database_of_a_terminating_service_is_protected(service):
    await service.inherit(DATABASE, INHERITED)
    await service.client.patch(service.kind, service.key, {"metadata": {"finalizers": list(FINALIZERS)}})
    await service.client.delete(service.kind, service.key)

    await service.harness.drive()
    assert (await service.get(DATABASE))["spec"] == PROTECTED


@only_keystone
async def test_deletion_waits_while_the_protection_is_refused(service, monkeypatch):
    patch = Client.patch

    async def refuse_databases(client, kind, *args, **options):
        if kind == DATABASE:
            raise Forbidden(403, "Forbidden", "denied by a policy")
        return await patch(client, kind, *args, **options)

    await service.inherit(DATABASE, INHERITED)
    await service.client.patch(service.kind, service.key, {"metadata": {"finalizers": list(FINALIZERS)}})
    await service.client.delete(service.kind, service.key)
    monkeypatch.setattr(Client, "patch", refuse_databases)

    await service.harness.drive()
    assert condition(await service.get(service.kind), "Ready")[:2] == ("False", "WriteRefused")
    assert not is_terminating(await service.get(DATABASE))


@only_keystone
async def test_inherited_key_backup_outlives_its_push_secret(service):
    push = await service.inherit(PUSH_SECRET, {"deletionPolicy": "Delete"}, "-credential-keys-backup")
    await service.client.patch(service.kind, service.key, {"metadata": {"finalizers": list(FINALIZERS)}})

    await service.harness.drive()
    assert (await service.client.get(PUSH_SECRET, push))["spec"]["deletionPolicy"] == "None"


@only_keystone
async def test_foreign_database_is_left_alone(service):
    await apis.provide(service.client, MARIADB, service.key._replace(name="db"))
    spec = {**INHERITED, "mariaDbRef": {"name": "other"}}
    foreign = await service.client.create(DATABASE, {"metadata": service.key._asdict(), "spec": spec})

    await service.harness.drive()
    assert await service.get(DATABASE) == foreign


async def test_move_to_another_cluster_drops_nothing_on_the_first(service):
    client = service.client
    await apis.provide(client, MARIADB, service.key._replace(name="db"))
    await service.become_ready_on("db")
    for kind in CHILDREN:
        await client.patch(kind, service.key, {"metadata": {"finalizers": ["example.com/cleanup"]}})

    await client.patch(service.kind, service.key, {"spec": {"database": {"clusterRef": {"name": "next"}}}})
    await service.harness.drive()
    assert not is_terminating(await service.get(DATABASE))

    await apis.provide(client, MARIADB, service.key._replace(name="next"))
    await service.harness.drive()
    assert condition(await service.get(service.kind), "DatabaseReady")[1] == "WaitingForDatabase"
    for kind in CHILDREN:
        assert (await service.get(kind))["spec"]["cleanupPolicy"] == "Skip"
        await client.patch(kind, service.key, {"metadata": {"finalizers": None}})
    await service.become_ready_on("next")


async def degrade(service):
    cluster = service.key._replace(name="db")
    await apis.provide(service.client, MARIADB, cluster)
    await service.become_ready_on("db")
    await apis.report(service.client, MARIADB, cluster, apis.condition("Ready", "False", "a member is not ready"))
    return cluster


async def test_degraded_cluster_delays_no_edit(service):
    await degrade(service)
    before = (await service.get(DEPLOYMENT))["spec"]["template"]

    scaled = {"deployment": {"replicas": 5}}
    spec = {"logging": {"debug": True}, **(scaled if service.kind == KEYSTONE.resource else {"api": scaled})}
    await service.client.patch(service.kind, service.key, {"spec": spec})
    await service.harness.drive()

    deployment = (await service.get(DEPLOYMENT))["spec"]
    assert deployment["replicas"] == 5
    assert deployment["template"] != before
    assert condition(await service.get(service.kind), "DatabaseReady")[:2] == ("False", "ClusterNotReady")


async def test_degraded_cluster_delays_a_migration(service):
    cluster = await degrade(service)

    await service.client.patch(service.kind, service.key, {"spec": {"image": {"repository": "rebuilt"}}})
    await service.harness.drive()
    assert "rebuilt" not in str((await service.client.list(JOB, service.key.namespace)).items)

    await apis.report(service.client, MARIADB, cluster, apis.condition("Ready"))
    await service.harness.drive()
    assert "rebuilt" in str(await service.get(DEPLOYMENT))


@only_keystone
async def test_database_of_a_deleted_namesake_is_awaited(service):
    await apis.provide(service.client, MARIADB, service.key._replace(name="db"))
    await service.inherit(DATABASE, PROTECTED)
    earlier = await service.get(service.kind)
    await service.client.delete(service.kind, service.key)
    await service.client.create(service.kind, {"metadata": service.key._asdict(), "spec": earlier["spec"]})

    await service.harness.drive()
    _, reason, message = condition(await service.get(service.kind), "DatabaseReady")
    assert reason == "WaitingForDatabase"
    assert "belongs to an earlier Keystone of the same name. Wait" in message


@only_keystone
async def test_change_to_host_is_refused(service):
    database = {"clusterRef": None, "host": "db.ns.svc"}
    with pytest.raises(Invalid, match="the database mode is immutable"):
        await service.client.patch(service.kind, service.key, {"spec": {"database": database}})
