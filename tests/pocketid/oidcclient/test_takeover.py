"""First adoption never weakens a client by omission."""

from typing import Any

import pytest

from moorage.pocketid.types.oidcclient import KIND

from .harness import KEY, Harness, add_server_client

STRICT = {
    "pkceEnabled": True,
    "requiresReauthentication": True,
    "requiresPushedAuthorizationRequests": True,
    "accessTokenDurationMinutes": 5,
    "refreshTokenDurationMinutes": 60,
}


@pytest.mark.parametrize("spec", [{}, {"clientID": "web"}])
async def test_adoption_waits_until_the_settings_are_declared(env: Harness, spec: dict[str, Any]) -> None:
    client = add_server_client(env, "web", isGroupRestricted=True, **STRICT)
    before = dict(client.settings)
    await env.create(**spec)
    for _ in range(2):
        await env.settle()
        reason, message = await env.ready_status()
        assert reason == "False/AdoptionBlocked"
        assert all(f"spec.{name}" in message for name in (*STRICT, "allowedUserGroups"))
    assert (env.server_client().settings, await env.credentials()) == (before, {})
    assert "ClientAdopted" not in [event.reason for event in env.events]
    await env.edit(allowAllUsers=True, **STRICT)
    await env.settle()
    assert (await env.ready_status())[0] == "True/Reconciled"
    await env.edit(pkceEnabled=False)
    await env.settle()
    assert not env.server_client().settings["pkceEnabled"]


async def test_a_client_of_the_previous_operator_opens_only_with_the_annotation(env: Harness) -> None:
    add_server_client(env, "web", isGroupRestricted=True)
    await env.create()
    await env.set_status(KIND, KEY.name, {"clientID": "web"}, ready=True)
    for _ in range(2):
        await env.settle()
        assert (await env.ready_status())[0] == "False/AdoptionBlocked"
    await env.annotate(allow_weaker_settings="true")
    await env.settle()
    assert not env.server_client().settings["isGroupRestricted"]


@pytest.mark.parametrize("spec", [{}, {"clientID": "web"}])
async def test_deleting_a_blocked_resource_keeps_the_client(tenant_env: Harness, spec: dict[str, Any]) -> None:
    add_server_client(tenant_env, "web", **STRICT)
    await tenant_env.create(**spec)
    await tenant_env.settle()
    await tenant_env.client.delete(KIND.resource, KEY)
    await tenant_env.settle()
    assert await tenant_env.stored() is None
    assert list(tenant_env.fake.store.clients) == ["web"]
