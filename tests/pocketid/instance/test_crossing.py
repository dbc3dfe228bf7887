"""The upgrade from version 2 to 3 is held until it is forced, and its hold says what it would break."""

import pytest
from tests.fakes.pocketid.model import Api, Group

from moorage.pocketid.instance.workload.pods import server_env

from .harness import LDAP, SPEC
from .previous_operator import create_inherited

OLD, NEW = "pocket-id:v2.19.3", "pocket-id:v3.6.0"
MAIL = {"host": "mail.example.org", "from": "id@example.org"}
DIRECTORY = LDAP | {"attributes": {"userUniqueIdentifier": "entryUUID", "groupUniqueIdentifier": "entryUUID"}}
COMPLETE = "show nothing that it would break"


async def start(env, **spec):
    env.fake.upgrade("2.19.3")
    await env.create(image=OLD, **spec)
    await env.drive()


async def held(env, **edit):
    await env.edit(image=NEW, **edit)
    await env.drive()

    assert ((await env.ready_status())[0], env.starts, env.fake.migrated) == ("False/ChangeHeldBack", 1, False)
    return (await env.status())["heldChange"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "spec",
    [
        {"persistence": {"path": "/data"}},
        {"databaseUrl": {"value": "file:/data/pocket-id.db"}, "persistence": {"path": "/data"}},
    ],
)
async def test_forced_upgrade_is_one_rollout(env, spec):
    await start(env, **spec)
    assert env.pod_env["DB_CONNECTION_STRING"].endswith("/data/pocket-id.db")

    message = (await held(env))["message"]
    assert all(text in message for text in ('"id-data"', '"id-held-encryption-key"', COMPLETE))

    await env.force()
    await env.drive()

    container = await env.container()
    assert ((await env.ready_status())[0], env.starts, env.fake.migrated) == ("True/Ready", 2, True)
    assert (env.pod_env["DB_CONNECTION_STRING"], env.pod_env["CLUSTER_ADDRESS"]) == ("/data", env.address)
    assert container["startupProbe"]["httpGet"]["path"] == "/livez"
    assert "/app/cache" in [mount["mountPath"] for mount in container["volumeMounts"]]
    assert await env.count_writes() == 0


async def test_hold_names_the_database_and_the_bucket(env):
    s3 = {"bucket": "files", "accessKeyID": {"value": "id"}, "secretAccessKey": {"value": "hunter2"}}
    await start(env, databaseUrl={"value": "postgres://id:hunter2@db/id"}, s3=s3)

    message = (await held(env))["message"]

    assert "Back up the database, the bucket files at AWS, the encryption key" in message
    assert "hunter2" not in message


async def test_hold_lists_what_the_server_would_lose(env):
    await start(env, smtp=MAIL, ldap=DIRECTORY, ui={"configDisabled": False})
    store = env.fake.store
    env.fake.plain_key()
    ada, bob = (user for user in store.users.values() if user.settings["username"] == "plain")
    ada.settings |= {"username": "ada", "email": "Team@example.org"}
    bob.settings |= {"username": "bob", "email": "team@example.org"}
    ada.claims = [("sid", "1"), ("team", "red")]
    for group in (Group("red", "Red", 0, [("scp", "a"), ("site", "a")]), Group("blue", "Blue", 0, [("site", "b")])):
        store.groups[group.id] = group
    env.fake.place_cimd_client("https://a.example.org/c", "wiki", ["http://wiki.example.org/cb"])
    env.fake.place_cimd_client("https://b.example.org/c", "cli", ["http://localhost:8000/cb"])

    message = (await held(env))["message"]

    expected = ("(scp of group red, sid of user ada)", "(ada and bob)", "(site)", "(wiki)", "LDAP_BASE", "LDAP sync")
    assert [text for text in expected if text not in message] == []
    assert COMPLETE not in message


async def test_force_does_not_cover_a_later_finding(env):
    await start(env)
    await held(env)
    await env.force()

    env.fake.place_cimd_client("https://a.example.org/c", "wiki", ["http://wiki.example.org/cb"])

    assert "(wiki)" in (await held(env))["message"]


async def test_partial_inspection_says_what_it_lacks(env):
    await start(env)
    env.fake.faults.add("status", method="GET", path="/api/apis", status=403, code="forbidden", times=-1)

    message = (await held(env))["message"]

    assert "Not checked: the objects that the running server did not list (apis)" in message
    assert COMPLETE not in message


async def test_reserved_api_cannot_be_forced(env):
    await start(env)
    api = Api("Orders", f"{SPEC['appUrl']}/api", 0)
    env.fake.store.apis[api.id] = api

    change = await held(env)

    assert ("(Orders)" in change["message"], "revision" in change) == (True, False)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("spec", "edit", "cause"),
    [
        ({"emailNotifications": {"verification": True}}, {}, "spec.smtp"),
        ({"ui": {"appName": "x" * 31, "configDisabled": False}}, {}, "spec.ui.appName"),
        ({"databaseUrl": {"value": "data/other.db"}}, {}, "pocket-id.db"),
        ({"databaseUrl": {"value": "data/other.db"}}, {"databaseUrl": {"value": "data"}}, "pocket-id.db"),
    ],
)
async def test_upgrade_that_would_not_start_with_its_data_cannot_be_forced(env, spec, edit, cause):
    await start(env, **spec)

    change = await held(env, **edit)

    assert (cause in change["message"].partition("Fix first")[2], "revision" in change) == (True, False)


async def test_lost_restriction_is_held_with_the_upgrade(env):
    await start(env, userManagement={"sessionDuration": 10})

    assert (await held(env, userManagement=None))["fields"] == ["spec.image", "spec.userManagement.sessionDuration"]

    await env.force()
    await env.drive()
    assert env.pod_env["SESSION_DURATION"] == "60"


@pytest.mark.slow
@pytest.mark.parametrize("has_responded", [True, False])
async def test_way_back_is_refused(env, has_responded):
    await start(env)
    await held(env)
    env.pods_run = has_responded
    await env.force()
    await env.drive()

    await env.edit(image="pocket-id:v2")
    await env.drive()

    assert ((await env.ready_status())[0], (await env.container())["image"]) == ("False/DowngradeRefused", NEW)


async def test_takeover_of_version_3_keeps_the_admin_page(env):
    await create_inherited(env, image=NEW, ui={"appName": "Login"}, userManagement={"emailsVerified": True})

    await env.drive()

    template = (await env.workload())["spec"]["template"]
    variables = server_env(template)
    assert (variables["UI_CONFIG_DISABLED"], variables["EMAILS_VERIFIED"]) == ("false", "true")
    assert not variables.keys() & {"ALLOW_OWN_ACCOUNT_EDIT", "ALLOW_USER_SIGNUPS", "SESSION_DURATION"}
    assert template["spec"]["securityContext"]["runAsUser"] == 65532


async def test_takeover_of_a_standalone_runtime_is_blocked(env):
    await create_inherited(env, {"FRANCIS_RUNTIME_ADDRESS": "francis:7400"}, image=NEW)
    env.pods_run = False

    await env.drive()

    assert (await env.ready_status())[0] == "False/TakeoverBlocked"
