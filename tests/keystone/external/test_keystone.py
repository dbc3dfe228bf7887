"""The ExternalKeystone's own conditions, and its separation from a Keystone of the same name."""

from datetime import timedelta

import pytest
from tests.keystone.external.harness import CLOUDS, PROBE_AT
from tests.real.ports import free_port

from moorage.keystone.service.observe import BACKENDS_OF, INDICES
from moorage.kube.errors import Invalid
from moorage.kube.resources import SECRETS


async def ready_reason(env):
    return await env.reason("Ready", "cloud", CLOUDS)


async def test_valid_password_is_ready(env):
    await env.add_keystone()
    await env.converge()
    assert await ready_reason(env) == "AllReady"
    assert await env.files() == {}
    assert env.cloud.writes() == []


async def test_wrong_password_is_sent_once(env):
    await env.secret("admin", password="wrong")
    await env.add_keystone()
    await env.add_ldap()
    for _ in range(3):  # each is a restart
        await env.converge()
        env.elapsed += timedelta(days=1)
    assert await ready_reason(env) == "AuthenticationFailed"
    assert await env.reason("DomainReady") == "WaitingForKeystoneAPI"
    assert env.cloud.count() == {"login": 1}


async def test_password_changed_in_the_cloud_is_sent_once(env):
    await env.add_keystone()
    await env.add_ldap()
    async with env.operator() as converge:
        await converge()
        env.cloud.password = "changed"
        env.cloud.tokens.clear()
        env.cloud.requests.clear()
        for _ in range(3):
            await converge()
            env.elapsed += timedelta(minutes=10)
    assert env.cloud.count()["login"] == 1
    assert await ready_reason(env) == "AuthenticationFailed"
    assert await env.reason("ConfigProjected") == "WaitingForKeystoneAPI"


@pytest.mark.parametrize("fix", ["secret", "annotation"])
async def test_rejected_password_is_retried_on_request(env, fix):
    await env.secret("admin", password="new")
    await env.add_keystone()
    async with env.operator() as converge:
        await converge()
        if fix == "secret":
            await env.secret("admin", password=env.cloud.password)
        else:
            env.cloud.password = "new"
            await env.edit("cloud", CLOUDS, annotations={PROBE_AT: "1"})
        await converge()
    assert await ready_reason(env) == "AllReady"


async def test_reader_is_not_an_administrator(env):
    env.cloud.roles = ("reader",)
    await env.add_keystone()
    await env.converge()
    assert await ready_reason(env) == "NotAdministrator"


@pytest.mark.parametrize(
    ("spec", "reason"),
    [
        ({"adminCredential": {"passwordSecretRef": {"name": "missing"}}}, "AdminSecretUnavailable"),
        ({"adminCredential": {"applicationCredentialSecretRef": {"name": "admin"}}}, "AdminSecretUnavailable"),
        ({"caBundleSecretRef": {"name": "admin"}}, "CABundleUnavailable"),
        ({"authURL": "http://plain.invalid/v3"}, "EndpointUnreachable"),
    ],
)
async def test_unusable_spec_sends_nothing(env, spec, reason):
    await env.add_keystone(**spec)
    await env.converge()
    assert await ready_reason(env) == reason
    assert env.cloud.requests == []


async def test_closed_port_is_unreachable(env):
    await env.add_keystone(authURL=f"http://127.0.0.1:{free_port()}")
    await env.converge()
    assert await ready_reason(env) == "EndpointUnreachable"


async def test_address_outside_the_allowlist_is_not_called(env):
    env.allowed = ()
    await env.add_keystone()
    await env.converge()
    ready = await env.condition("Ready", "cloud", CLOUDS)
    assert ready["reason"] == "EndpointUnreachable"
    assert "--allow-private-networks" in ready["message"]
    assert env.cloud.requests == []


async def test_foreign_secret_is_not_overwritten(env):
    owner = {"apiVersion": "v1", "kind": "Secret", "name": "admin", "controller": True}
    owner["uid"] = (await env.get("admin", SECRETS))["metadata"]["uid"]
    await env.create(SECRETS, "cloud-domains", metadata={"ownerReferences": [owner]}, data={"theirs": "eA=="})
    await env.add_keystone()
    await env.converge()
    assert await ready_reason(env) == "ForeignObject"
    assert await env.files() == {"theirs": b"x"}


async def test_deletion_waits_for_backends(env):
    await env.add_keystone(domainConfig="API")
    await env.add_ldap()
    await env.converge()
    await env.delete("cloud", CLOUDS)
    await env.converge()
    assert await ready_reason(env) == "Deleting"
    await env.delete()
    await env.converge()
    assert await env.get("cloud", CLOUDS) is None
    assert env.cloud.configs == {}


async def test_backend_of_a_keystone_is_not_attached(env):
    await env.add_keystone()
    await env.add_ldap(keystoneRef={"kind": None})
    await env.converge()
    assert await env.reason("DomainReady") == "KeystoneNotFound"
    assert "keystoneRef.kind" in (await env.condition("DomainReady"))["message"]
    assert env.cloud.writes() == []


async def test_keystone_does_not_list_external_backends(env):
    await env.add_ldap()
    [index] = (index for index in INDICES if index.name == BACKENDS_OF)
    assert "openstack/cloud" not in index.values(await env.get())


@pytest.mark.parametrize("kind", [None, "Keystone"])
async def test_reference_kind_is_immutable(env, kind):
    await env.add_ldap()
    with pytest.raises(Invalid, match="keystoneRef"):
        await env.edit(keystoneRef={"kind": kind})
