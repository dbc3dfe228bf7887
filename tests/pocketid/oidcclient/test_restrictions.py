"""A restriction in Pocket-ID stays until the spec asks to lift it."""

from types import SimpleNamespace

import pytest

from moorage.pocketid.oidcclient.registration.kept_restrictions import consent_of, restrictions_of
from moorage.pocketid.oidcclient.state import Groups
from moorage.pocketid.types.oidcclient import KIND

from .harness import KEY, group_restriction

SETTINGS = [
    ("pkceEnabled", True, False),
    ("requiresReauthentication", True, False),
    ("requiresPushedAuthorizationRequests", True, False),
    ("accessTokenDurationMinutes", 5, 60),
    ("refreshTokenDurationMinutes", 60, 43200),
]
IDENTITY = {"issuer": "https://cluster.example.org", "subject": "wiki"}


async def settled(env, name):
    await env.settle()
    return env.server_client().settings[name], (await env.ready_status())[0]


@pytest.mark.parametrize(("name", "strict", "default"), SETTINGS)
async def test_omitted_setting_stays_strict_until_its_default_is_written(tenant_env, name, strict, default):
    env = tenant_env
    await env.create(**{name: strict})
    await env.settle()

    await env.edit(description="edited", **{name: None})
    assert await settled(env, name) == (strict, "False/RestrictionKept")
    assert env.server_client().settings["description"] == "edited"

    await env.edit(**{name: default})
    assert await settled(env, name) == (default, "True/Reconciled")

    env.server_client().settings[name] = strict
    assert await settled(env, name) == (strict, "False/RestrictionKept")

    await env.annotate(allow_weaker_settings="true")
    assert await settled(env, name) == (default, "True/Reconciled")


async def test_default_that_the_api_server_stored_lifts_nothing(env):
    await env.create(pkceEnabled=False)
    await env.settle()
    await env.set_status(KIND, KEY.name, {"statedDefaults": None}, ready=True)

    env.server_client().settings["pkceEnabled"] = True
    for _ in range(2):
        assert await settled(env, "pkceEnabled") == (True, "False/RestrictionKept")


async def test_other_declared_value_is_enforced(env):
    await env.create(accessTokenDurationMinutes=30)
    await env.settle()

    env.server_client().settings["accessTokenDurationMinutes"] = 5
    assert await settled(env, "accessTokenDurationMinutes") == (30, "True/Reconciled")


async def test_pkce_of_a_public_client_is_no_restriction(env):
    await env.create(isPublic=True)
    await env.settle()

    await env.edit(isPublic=False)
    assert await settled(env, "pkceEnabled") == (False, "True/Reconciled")


async def test_replay_protection_stays_until_it_is_turned_off(env):
    await env.create(federatedIdentities=[{**IDENTITY, "replayProtection": True}])
    await env.settle()

    for line, expected in (
        ({}, (True, "False/RestrictionKept")),
        ({"replayProtection": False}, (False, "True/Reconciled")),
    ):
        await env.edit(federatedIdentities=[{**IDENTITY, **line}])
        [identity], reason = await settled(env, "federatedIdentities")
        assert (bool(identity.get("replayProtection")), reason) == expected


async def test_groups_set_in_pocket_id_stay_until_the_client_is_opened(tenant_env):
    env = tenant_env
    await env.create()
    await env.settle()

    admins = env.add_server_group("admins")
    env.server_client().settings["isGroupRestricted"] = True
    env.server_client().groups = {admins}
    for description in ("one", "two"):
        await env.edit(description=description)
        assert await settled(env, "description") == (description, "False/RestrictionKept")
        assert group_restriction(env) == (True, {admins})

    await env.edit(allowAllUsers=True)
    assert await settled(env, "isGroupRestricted") == (False, "True/Reconciled")


def state_of(spec, groups=()):
    client = KIND.parse({"metadata": {"name": "wiki"}, "spec": spec})
    return SimpleNamespace(client=client, groups=Groups(ids=groups), annotations={})


PROTECTED = {**IDENTITY, "replayProtection": True}
REPLAY = ("federatedIdentities[0].replayProtection", "true", "false")


@pytest.mark.parametrize(
    ("spec", "server", "expected"),
    [
        ({}, {"isGroupRestricted": True}, []),  # a group lists the client
        ({"isPublic": True}, {"pkceEnabled": True}, []),
        ({"isPublic": True}, {"requiresReauthentication": True}, [("requiresReauthentication", "true", "false")]),
        ({}, {"accessTokenDurationMinutes": 0}, []),
        ({}, {"accessTokenDurationMinutes": 1}, [("accessTokenDurationMinutes", "1", "60")]),
        ({"federatedIdentities": [IDENTITY]}, {"identities": [PROTECTED]}, [REPLAY]),
        ({"federatedIdentities": [IDENTITY]}, {"identities": [IDENTITY]}, []),
        ({"federatedIdentities": [PROTECTED]}, {"identities": [PROTECTED]}, []),
        ({"federatedIdentities": [IDENTITY]}, {"identities": [PROTECTED | {"subject": "other"}]}, []),
    ],
)
def test_only_a_stricter_setting_is_a_restriction(spec, server, expected):
    client = SimpleNamespace(
        raw=server,
        is_public=False,
        is_group_restricted=server.get("isGroupRestricted"),
        federated_identities=server.get("identities", ()),
    )
    found = restrictions_of(state_of(spec, groups=("staff",)), client)
    assert [(item.path, item.current, item.default) for item in found] == expected


def test_only_a_written_default_is_stated():
    identities = [PROTECTED, {"issuer": "https://ci.example.org", "replayProtection": False}]
    assert consent_of(state_of({"federatedIdentities": identities})).stated == {
        "replayProtection https://ci.example.org"
    }
