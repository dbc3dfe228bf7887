"""A change that fails its test reaches no pod, names its field and can be forced."""

from functools import reduce

import pytest
from tests.cinder.harness import BACKEND, BACKUP_BACKEND, CINDER, cephx_key, deployed, with_storage

from moorage.apiserver.patch import merge_patch
from moorage.app.offline.lint import lint_manifests
from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.health import health_of
from moorage.openstack.kinds import JOB, NETWORK_POLICY
from moorage.runtime.manifests.files import Manifest

pytestmark = pytest.mark.slow
KINDS = {"cinder": CINDER, "rbd-a": BACKEND, "nfs-a": BACKEND, "vault": BACKUP_BACKEND}
TEST_JOBS = {
    *(f"cinder-trial-{name}" for name in ("database", "broker", "identity")),
    *(f"cinder-{name}-key-check" for name in ("volume-rbd-a", "volume-nfs-a", "backup")),
}


@pytest.fixture
async def harness(tmp_path):
    async with deployed(tmp_path, with_storage) as opened:
        opened.failing |= TEST_JOBS
        yield opened


async def change(harness, name, field, value):
    """Edit a field, or with a tuple the name, key and value of the Secret behind it."""
    if isinstance(value, tuple):
        await harness.set_secret(value[0], **{value[1]: value[2]})
    else:
        await harness.edit(
            KINDS[name], name, **reduce(lambda inner, key: {key: inner}, reversed(field.split(".")), value)
        )

    await harness.drive()
    return held_change_of(await harness.get(KINDS[name], name))


async def force(harness, name, revision):
    await harness.client.patch(KINDS[name], harness.key(name), {"metadata": {"annotations": {FORCE_ROLLOUT: revision}}})
    await harness.drive()
    return held_change_of(await harness.get(KINDS[name], name))


@pytest.mark.parametrize(
    ("name", "field", "value"),
    [
        ("cinder", "database.secretRef", ("cinder-db", "password", "typo")),
        ("cinder", "database.host", "typo.test"),
        ("cinder", "messaging.secretRef", ("cinder-broker", "username", "typo")),
        ("cinder", "messaging.vhost", "typo"),
        ("cinder", "serviceUser.secretRef", ("cinder-service-user", "password", "typo")),
        ("cinder", "keystoneEndpoint", "http://typo.openstack.svc/v3"),
        ("cinder", "region", "typo"),
        ("cinder", "extraConfig.keystone_authtoken.username", "typo"),
        ("rbd-a", "rbd.keySecretRef", ("ceph-client-cinder", "userKey", cephx_key(1))),
        ("rbd-a", "rbd.monitors", ["typo.test"]),
        ("rbd-a", "rbd.user", "typo"),
        ("nfs-a", "nfs.server", "typo.test"),
        ("nfs-a", "nfs.mountOptions", "typo"),
        ("vault", "rbd.pool", "typo"),
    ],
)
@pytest.mark.sample(5)
async def test_failing_change_is_held_until_forced(harness, name, field, value):
    before = await harness.pod_inputs()

    held = await change(harness, name, field, value)
    assert held.fields == (f"spec.{field}",)
    assert await force(harness, name, "true") == held
    assert await harness.pod_inputs() == before
    assert health_of(await harness.get(KINDS[name], name)).verdict == "Working"
    assert (await harness.condition(KINDS[name], name, "Ready"))[0] == "False"
    assert "VolumesStranded" not in harness.reasons("CinderBackend")
    assert "typo" not in harness.api.passwords

    assert await force(harness, name, held.revision) is None
    assert await harness.pod_inputs() != before


@pytest.mark.parametrize(
    ("name", "field", "value"),
    [
        ("cinder", "messaging.secretRef", ("cinder-broker", "password", "with/slash")),
        ("cinder", "messaging.vhost", "a#b"),
        ("cinder", "database.secretRef", ("cinder-db", "password", "5€")),
        ("cinder", "serviceUser.secretRef", {"name": "absent"}),
        ("cinder", "policyOverrides.configMapRef", {"name": "absent"}),
        ("cinder", "extraConfig", {"DEFAULT": {"quota_volumes": "many"}}),
        ("cinder", "dbPurge.schedule", "never"),
        ("cinder", "openStackRelease", "2026.1"),
        ("rbd-a", "rbd.keySecretRef", {"name": "absent"}),
        ("rbd-a", "extraOptions", {"rbd_store_chunk_size": "4M"}),
        ("vault", "rbd.keySecretRef", {"name": "absent"}),
    ],
)
async def test_unusable_change_is_held_and_cannot_be_forced(harness, name, field, value):
    before = await harness.pod_inputs()
    held = await change(harness, name, field, value)

    assert held.fields[0].startswith(f"spec.{field}")
    assert held.revision == ""
    assert await harness.pod_inputs() == before


@pytest.mark.parametrize(
    ("name", "block", "field", "typo", "other"),
    [
        ("rbd-a", "rbd", "pool", "typo", "other"),
        ("nfs-a", "nfs", "path", "/typo", "/other"),
        ("vault", "rbd", "pool", "typo", "other"),
    ],
)
async def test_only_the_revert_of_held_storage_draws_no_warning(harness, name, block, field, typo, other):
    running = (await harness.get(KINDS[name], name))["spec"][block][field]
    await change(harness, name, f"{block}.{field}", typo)
    stored = await harness.get(KINDS[name], name)

    def is_warned(value):
        edited = merge_patch(stored, {"spec": {block: {field: value}}})
        findings = lint_manifests([Manifest("edited", 1, edited)], [stored]).findings
        return f"spec.{block}.{field}" in [item.path for item in findings]

    assert (is_warned(running), is_warned(other)) == (False, True)


async def test_one_force_covers_every_listed_objection(harness):
    await change(harness, "cinder", "messaging.vhost", "typo")
    held = await change(harness, "cinder", "", ("cinder-db", "password", "typo"))

    assert [item.fields for item in held.objections] == [("spec.database.secretRef",), ("spec.messaging.vhost",)]
    assert await force(harness, "cinder", held.revision) is None


async def test_forcing_one_key_does_not_force_the_next(harness):
    for number in (1, 2):
        held = await change(harness, "rbd-a", "", ("ceph-client-cinder", "userKey", cephx_key(number)))
        assert await force(harness, "rbd-a", held.revision) is None


async def test_backup_export_is_tested_when_replaced_and_when_edited(harness):
    await harness.client.delete(BACKUP_BACKEND, harness.key("vault"))
    spec = {"cinderRef": {"name": "cinder"}, "type": "NFS", "nfs": {"server": "vault.test", "path": "/first"}}
    await harness.client.create(BACKUP_BACKEND, {"metadata": harness.key("vault")._asdict(), "spec": spec})

    held = await change(harness, "vault", "nfs.path", "/first")
    assert await force(harness, "vault", held.revision) is None

    before = await harness.pod_inputs()
    assert (await change(harness, "vault", "nfs.path", "/typo")).fields == ("spec.nfs.path",)
    assert await harness.pod_inputs() == before


async def test_new_service_password_is_registered_before_its_test(harness):
    harness.failing.clear()
    assert await change(harness, "cinder", "", ("cinder-service-user", "password", "new")) is None

    created = [name for verb, kind, name in harness.writes if (verb, kind) == ("create", JOB.kind)]
    assert created == ["cinder-bootstrap", "cinder-trial-identity"]


async def test_upgrade_finishes_while_a_database_password_is_held(harness):
    await harness.edit(CINDER, "cinder", openStackRelease="2027.1", image={"tag": "30.0.0"})
    assert await change(harness, "cinder", "", ("cinder-db", "password", "typo"))
    assert (await harness.get(CINDER, "cinder"))["status"]["installedRelease"] == "2027.1"


@pytest.mark.parametrize(
    ("name", "field", "served", "declared"),
    [
        ("cinder", "messaging.hosts", ["a.test:1001"], ["a.test:1002"]),
        ("rbd-a", "rbd.monitors", ["a.test:1001"], ["a.test:1002"]),
        ("nfs-a", "nfs.mountOptions", "port=1001", "port=1002"),
    ],
)
async def test_network_policy_has_both_ports_during_a_hold(harness, name, field, served, declared):
    harness.failing.clear()
    await harness.edit(CINDER, "cinder", networkPolicy={"ingress": [{"podSelector": {}}]})
    await change(harness, name, field, served)

    harness.failing |= TEST_JOBS
    assert await change(harness, name, field, declared)
    rules = (await harness.get(NETWORK_POLICY, "cinder"))["spec"]["egress"]
    assert {1001, 1002} <= {item["port"] for rule in rules for item in rule["ports"]}
