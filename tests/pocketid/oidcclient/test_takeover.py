"""First adoption never weakens a client by omission."""

from __future__ import annotations

from typing import Any

import pytest

from moorage.pocketid.types.oidcclient import KIND

from .scene import KEY, Scene
from .test_adoption import there

STRICT = {
    "pkceEnabled": True,
    "requiresReauthentication": True,
    "requiresPushedAuthorizationRequests": True,
    "accessTokenDurationMinutes": 5,
    "refreshTokenDurationMinutes": 60,
}


@pytest.mark.parametrize("spec", [{}, {"clientID": "web"}])
async def test_adoption_waits_until_the_settings_are_declared(here: Scene, spec: dict[str, Any]) -> None:
    client = there(here, "web", isGroupRestricted=True, **STRICT)
    before = dict(client.settings)
    await here.make(**spec)
    for _ in range(2):
        await here.settle()
        reason, message = await here.ready()
        assert reason == "False/AdoptionBlocked"
        assert all(f"spec.{name}" in message for name in (*STRICT, "allowedUserGroups"))
    assert (here.server().settings, await here.credentials()) == (before, {})
    assert "ClientAdopted" not in [event.reason for event in here.told]
    await here.edit(allowedUserGroups=[], **STRICT)
    await here.settle()
    assert (await here.ready())[0] == "True/Reconciled"
    await here.edit(pkceEnabled=None)
    await here.settle()
    assert not here.server().settings["pkceEnabled"]


async def test_a_client_of_the_previous_operator_opens_only_with_the_annotation(here: Scene) -> None:
    there(here, "web", isGroupRestricted=True)
    await here.make()
    await here.says(KIND, KEY.name, {"clientID": "web"}, ready=True)
    for _ in range(2):
        await here.settle()
        assert (await here.ready())[0] == "False/AdoptionBlocked"
    await here.annotate(allow_weaker_settings="true")
    await here.settle()
    assert not here.server().settings["isGroupRestricted"]


@pytest.mark.parametrize("spec", [{}, {"clientID": "web"}])
async def test_deleting_a_blocked_resource_keeps_the_client(admitting: Scene, spec: dict[str, Any]) -> None:
    there(admitting, "web", **STRICT)
    await admitting.make(**spec)
    await admitting.settle()
    await admitting.client.delete(KIND.resource, KEY)
    await admitting.settle()
    assert await admitting.stored() is None
    assert list(admitting.fake.store.clients) == ["web"]
