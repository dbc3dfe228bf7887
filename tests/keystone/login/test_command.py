"""Arguments of `moorage keystone explain-login`, and its behaviour without a directory."""

import asyncio
from datetime import UTC, datetime, timedelta
from unittest.mock import AsyncMock

import pytest
from tests.keystone.external.harness import BACKENDS, CLOUDS, NAMESPACE, stub_harness
from tests.keystone.login.harness import explain_login, explained, problems
from tests.real.ports import free_port

from moorage.app.keystone.explain_login import _machine_addresses
from moorage.core.meta import Key
from moorage.core.timestamps import format_timestamp
from moorage.kube.resources import SERVICES


@pytest.fixture
async def env(tmp_path):
    async with stub_harness(tmp_path) as created:
        await created.add_keystone(domainConfig="API")
        yield created


async def add_unreachable(env, name="corp"):
    await env.add_ldap(name, ldap={"url": f"ldap://127.0.0.1:{free_port()}"})


@pytest.mark.parametrize("words", [[""], ["a\x1bb"], ["a" * 256], ["ann", "--project", ""]])
async def test_unusable_name_is_refused(env, tmp_path, words):
    await add_unreachable(env)

    done = await explain_login(env, tmp_path, *words)

    assert done.returncode == 2
    assert "must have 1 to 255 characters" in done.stderr


async def test_a_name_selects_the_only_directory(env, tmp_path):
    assert (await explain_login(env, tmp_path, "ann")).returncode == 2

    await env.add_oidc()
    await add_unreachable(env, "one")
    assert (await explained(env, tmp_path, "ann"))["backend"] == "openstack/one"
    assert (await explained(env, tmp_path))["backend"] == "openstack/acme"
    assert (await explain_login(env, tmp_path, "--backend", "one")).returncode == 2

    await add_unreachable(env, "two")
    assert "openstack/one, openstack/two" in (await explain_login(env, tmp_path, "ann")).stderr
    assert (await explained(env, tmp_path, "ann", "--backend", "two"))["domain"] == "two"


async def test_keystone_is_asked_without_the_directory(env, tmp_path):
    await add_unreachable(env)
    await env.converge()

    result = await explained(env, tmp_path, "nobody")

    assert problems(result) == {"entry": "DirectoryNotRead", "keystone": "UnknownToKeystone"}


async def test_rejected_admin_password_is_not_sent(env, tmp_path):
    await add_unreachable(env)
    await env.converge()
    rejected = {"status": {"rejectedCredential": "1"}}
    await env.client.patch(CLOUDS, Key(NAMESPACE, "cloud"), rejected, subresource="status")

    assert problems(await explained(env, tmp_path, "nobody"))["keystone"] == "KeystoneNotAsked"


async def test_recorded_backoff_prevents_any_connection(env, tmp_path):
    connections = []

    def accept(_reader, writer):
        connections.append(writer)
        writer.close()

    async with await asyncio.start_server(accept, "127.0.0.1", 0) as server:
        await env.add_ldap(ldap={"url": f"ldap://127.0.0.1:{server.sockets[0].getsockname()[1]}"})
        retry_at = format_timestamp(datetime.now(UTC) + timedelta(hours=1))
        rejection = {"revision": "1", "reason": "BindFailed", "message": "no", "impact": 3, "retryAt": retry_at}
        status = {"status": {"directoryRejection": rejection}}
        await env.client.patch(BACKENDS, Key(NAMESPACE, "corp"), status, subresource="status")

        result = await explained(env, tmp_path, "ann")

    assert result["reason"] == "BindRefused"
    assert problems(result)["keystone"] == "KeystoneNotAsked"
    assert connections == []


async def test_held_typo_does_not_stop_the_lookup_in_keystone(env, tmp_path):
    await add_unreachable(env)
    await env.converge()
    retry_at = format_timestamp(datetime.now(UTC) + timedelta(hours=1))
    rejection = {"revision": "1", "reason": "BindFailed", "message": "no", "impact": 3, "retryAt": retry_at}
    held = {"cause": "DirectoryRejects", "message": "no"}
    status = {"directoryRejection": rejection, "heldChange": held, "health": {"verdict": "Working"}}
    await env.client.patch(BACKENDS, Key(NAMESPACE, "corp"), {"status": status}, subresource="status")

    result = await explained(env, tmp_path, "nobody")

    assert problems(result) == {"entry": "DirectoryNotRead", "keystone": "UnknownToKeystone"}


@pytest.mark.parametrize(("address", "is_used"), [("127.8.0.5", True), ("10.96.0.5", False), ("None", False)])
async def test_service_address_is_used_only_on_one_machine(address, is_used):
    client = AsyncMock()
    client.get.return_value = {"spec": {"clusterIP": address}}

    found = await _machine_addresses(client, ["ldap://ldap.corp.svc:389", "ldap://dc1.example.org"])

    assert dict(found) == ({"ldap.corp.svc": address} if is_used else {})
    client.get.assert_awaited_once_with(SERVICES, Key("corp", "ldap"))
