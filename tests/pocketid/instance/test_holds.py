"""An edit that would leave a server's data behind, or lose a restriction, is held back."""

import pytest
from tests.pocketid.admission import BY_KIND, admit
from tests.pocketid.site import Site

from moorage.core.edits import FORCE_ROLLOUT
from moorage.kube.resources import DEPLOYMENTS, PVCS
from moorage.pocketid.instance.workload.pods import server_container
from moorage.pocketid.instance.workload.storage import DATABASE
from moorage.pocketid.types.instance import KIND
from moorage.runtime.drift import APPLIED

from .harness import LDAP

POSTGRES = {"databaseUrl": {"value": "postgres://id:hunter2@db/id"}}
FROM_SECRET = {"databaseUrl": {"valueFrom": {"secretKeyRef": {"name": "db", "key": "url"}}}}
FROM_ENV = {"env": [{"name": "DB_CONNECTION_STRING", **FROM_SECRET["databaseUrl"]}]}
S3 = {"bucket": "one", "accessKeyID": {"value": "id"}, "secretAccessKey": {"value": "hunter2"}}
DIRECTORY = LDAP | {"attributes": {"userUniqueIdentifier": "entryUUID", "groupUniqueIdentifier": "entryUUID"}}


async def start(env, spec):
    await env.set_secret("db", url=POSTGRES["databaseUrl"]["value"])
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    metadata = {"name": "other", "namespace": env.namespace}
    await env.client.create(PVCS, {"apiVersion": "v1", "kind": PVCS.kind, "metadata": metadata, "spec": claim})
    await env.create(**spec)
    await env.drive()


async def held_fields(env):
    await env.drive()
    return (await env.status()).get("heldChange", {}).get("fields")


@pytest.mark.parametrize(
    ("spec", "edit", "fields"),
    [
        ({}, POSTGRES, ["databaseUrl"]),
        (POSTGRES, {"databaseUrl": None}, ["databaseUrl"]),
        (FROM_SECRET, {"databaseUrl": None}, ["databaseUrl"]),
        (FROM_ENV, {"env": None}, ["databaseUrl"]),
        (POSTGRES, {"databaseUrl": {"value": "postgres://id:hunter2@db/other"}}, ["databaseUrl"]),
        ({}, {"env": [{"name": "DB_CONNECTION_STRING", "value": "data/other.db"}]}, ["env[0]"]),
        ({}, {"persistence": {"existingClaim": "other"}}, ["persistence.existingClaim"]),
        ({}, {"persistence": {"enabled": False}}, ["persistence.enabled"]),
        ({}, {"persistence": {"subPath": "id"}}, ["persistence.subPath"]),
        ({"auditLogRetentionDays": 91}, {"auditLogRetentionDays": None}, ["auditLogRetentionDays"]),
        ({}, {"fileBackend": "database"}, ["fileBackend"]),
        ({"s3": S3}, {"s3": {"bucket": "two"}}, ["s3"]),
        ({"s3": S3}, {"s3": {"endpoint": "https://s3.example.org"}}, ["s3"]),
        (
            POSTGRES,
            {"databaseUrl": {"value": "postgres://id@new/id"}, "persistence": {"subPath": "id"}},
            ["databaseUrl", "persistence.subPath"],
        ),
    ],
)
async def test_edit_that_leaves_data_behind_is_held_until_forced(env, spec, edit, fields):
    await start(env, spec)

    await env.edit(**edit)
    assert (await held_fields(env), env.starts) == ([f"spec.{name}" for name in fields], 1)
    assert "hunter2" not in str(await env.status())

    await env.force()
    assert (await held_fields(env), env.starts) == (None, 2)


@pytest.mark.parametrize(
    ("spec", "edit"),
    [
        (POSTGRES, {"databaseUrl": {"value": "postgresql://new:password@DB:5432/id?sslmode=require"}}),
        (POSTGRES, {"databaseUrl": {"value": None, **FROM_SECRET["databaseUrl"]}}),
        (FROM_SECRET, {"databaseUrl": None, **FROM_ENV}),
        ({}, {"persistence": {"path": "/srv/data"}}),
        ({}, {"persistence": {"existingClaim": "id-data"}}),
        ({}, {"env": [{"name": "DB_CONNECTION_STRING", "value": "file:data/pocket-id.db?_txlock=immediate"}]}),
        (POSTGRES | {"fileBackend": "database"}, {"persistence": {"enabled": False}}),
        ({"auditLogRetentionDays": 30}, {"auditLogRetentionDays": None}),
        ({"userManagement": {"sessionDuration": 600}}, {"userManagement": None}),
        ({"ldap": DIRECTORY | {"userSearchFilter": "(ou=staff)"}}, {"ldap": None}),
    ],
)
async def test_harmless_edit_needs_no_force(env, spec, edit):
    await start(env, spec)

    await env.edit(**edit)
    assert await held_fields(env) is None
    assert (await env.ready_status())[0] == "True/Ready"


async def test_other_address_in_the_secret_is_held_until_it_is_reverted(env):
    await start(env, FROM_SECRET)

    await env.set_secret("db", url="postgres://id:hunter2@staging/id")
    assert await held_fields(env) == ["spec.databaseUrl"]
    assert (await env.secret_data("id-settings"))["DB_CONNECTION_STRING"] == POSTGRES["databaseUrl"]["value"]

    await env.set_secret("db", url="postgres://id:rotated@db/id")
    assert await held_fields(env) is None
    assert "rotated" in env.pod_env["DB_CONNECTION_STRING"]


async def test_missing_secret_is_no_other_database(env):
    await start(env, FROM_SECRET)

    await env.set_secret("db", url="")
    assert await held_fields(env) is None
    assert (await env.ready_status())[0] == "False/SecretNotFound"


async def test_missing_optional_secret_does_not_switch_to_sqlite(env):
    await start(env, {"databaseUrl": {"valueFrom": {"secretKeyRef": {"name": "db", "key": "url", "optional": True}}}})

    await env.set_secret("db", url="")
    assert await held_fields(env) == ["spec.databaseUrl"]


async def test_pod_of_another_operator_is_taken_over_without_force(env):
    await start(env, POSTGRES)
    workload = await env.workload()
    del workload["metadata"]["annotations"][APPLIED]
    [variable] = (item for item in server_container(workload["spec"]["template"])["env"] if item["name"] == DATABASE)
    variable["valueFrom"]["secretKeyRef"]["name"] = "theirs"
    await env.client.replace(DEPLOYMENTS, workload)

    assert await held_fields(env) is None


async def test_server_that_never_ran_is_repaired_without_force(env):
    env.pods_run = False
    await start(env, POSTGRES)

    await env.edit(databaseUrl=None)
    assert await held_fields(env) is None


@pytest.mark.parametrize(
    ("block", "name", "strict", "default"),
    [
        ("ldap", "userSearchFilter", "(ou=staff)", "(objectClass=person)"),
        ("ldap", "userGroupSearchFilter", "(ou=staff)", "(objectClass=groupOfNames)"),
        ("webauthn", "allowSyncedPasskeys", False, True),
        ("webauthn", "authenticatorAttachment", "platform", "any"),
        ("userManagement", "allowOwnAccountEdit", False, True),
        ("userManagement", "sessionDuration", 10, 60),
        ("emailNotifications", "verificationMode", "required", "disabled"),
        ("ui", "configDisabled", False, True),
        ("outboundAllowedHosts", "scim", ["none"], ["private", "loopback"]),
        ("trustedProxies", "cidrs", ["10.0.0.0/8"], ["0.0.0.0/0"]),
    ],
)
async def test_lost_restriction_is_held_until_the_default_is_written(env, block, name, strict, default):
    others = {"ldap": DIRECTORY, "trustedProxies": {"enabled": True}}.get(block, {})
    await start(env, {"image": "pocket-id:v2.19.3", block: others | {name: strict}})

    await env.edit(**{block: {name: None}})
    assert (await held_fields(env), env.starts) == ([f"spec.{block}.{name}"], 1)

    await env.edit(**{block: {name: default}})
    assert (await held_fields(env), env.starts) == (None, 2)


async def test_revision_that_admission_prints_forces_the_edit(env):
    await start(env, {})
    old = await env.stored()

    await env.edit(persistence={"existingClaim": "other", "subPath": "id"})
    warnings = admit(BY_KIND[KIND.kind], await env.stored(), old)[2]
    [revision] = {text.rpartition("=")[2] for text in warnings if FORCE_ROLLOUT in text}
    await env.client.patch(KIND.resource, env.key, {"metadata": {"annotations": {FORCE_ROLLOUT: revision}}})

    assert (await held_fields(env), env.starts) == (None, 2)


async def test_leaver_is_disabled_during_a_hold(tmp_path):
    async with Site.open(tmp_path) as site:
        await site.create()
        await site.apply("User", "ada", {})
        await site.settle()
        await site.edit(persistence={"subPath": "id"})
        await site.settle()
        assert await site.browser("ada")

        await site.remove("User", "ada")
        await site.settle()
        assert (await site.users())["ada"]["disabled"]


async def test_mail_is_encrypted_by_default(env):
    await start(env, {"smtp": {"host": "127.0.0.1", "from": "id@example.org"}})
    assert env.pod_env["SMTP_TLS"] == "starttls"
