"""When a Keystone checks its database, and what waits for the check. tests/e2e/databases runs the check itself."""

import base64
import json

import pytest
from tests.crashpoints import Fence
from tests.e2e.cloud import Cloud, condition
from tests.keystone.service import given
from tests.keystone.service.harness import api_server, keystone_harness

from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.meta import Key, owner_reference, ref_of
from moorage.core.secret_data import secret_data
from moorage.keystone.service import admission
from moorage.keystone.service.manifests import children
from moorage.keystone.types.service import KIND
from moorage.openstack.adoption.job import CONSENT, NEEDS_CONSENT
from moorage.openstack.kinds import DEPLOYMENT, JOB, POD, SECRET

CHECK = "keystone-db-check"
DATABASE = {"host": "first.test", "database": "keystone", "secretRef": {"name": "keystone-db"}}


@pytest.fixture
async def env(tmp_path):
    async with api_server(tmp_path) as client, keystone_harness(client, "cloud", spec={"database": DATABASE}) as opened:
        yield opened


async def names(env, kind):
    return {item["metadata"]["name"] for item in (await env.client.list(kind, env.namespace)).items}


async def connection(env):
    return secret_data(await env.client.get(SECRET, Key(env.namespace, "keystone-db-connection")))[
        "connection"
    ].decode()


async def edit(env, **spec):
    await env.client.patch(KIND.resource, env.key, {"spec": spec})
    await env.drive()


async def report_changes(env, *changes, **report):
    """Let a pod of the running check end as the script does when it needs consent."""
    job = await env.client.get(JOB, Key(env.namespace, CHECK))
    template = job["spec"]["template"]
    ended = {"exitCode": NEEDS_CONSENT, "message": json.dumps({"consent": "accept-1", "changes": changes, **report})}
    container = {"name": "check", "image": "x", "imageID": "", "ready": False, "restartCount": 0}
    await env.put(
        POD,
        {
            "metadata": {**template["metadata"], "name": "check", "ownerReferences": [owner_reference(ref_of(job))]},
            "spec": template["spec"],
            "status": {"phase": "Failed", "containerStatuses": [{**container, "state": {"terminated": ended}}]},
        },
    )
    await env.drive()


async def test_nothing_can_connect_until_the_check_passes(env):
    env.running = (CHECK,)
    await env.drive()
    await report_changes(env, "first change", "second\x1bchange")
    status, reason, message = condition(await env.keystone(), "DatabaseReady")
    assert (status, reason) == ("False", "ExistingDatabase")
    assert all(part in message for part in ("first change", "second\\u001bchange", f'{CONSENT}: "accept-1"'))
    assert "ExistingDatabase" in condition(await env.keystone(), "Ready")[2]
    assert (await names(env, JOB), await names(env, DEPLOYMENT)) == ({CHECK}, set())
    assert not {"keystone-db-connection", "keystone-fernet-keys", "keystone-credential-keys"} & await names(env, SECRET)
    fence = Fence()
    await env.drive(fence)
    assert fence.writes == 0


async def test_report_is_kept_while_the_check_is_retried(env):
    env.running = (CHECK,)
    await env.drive()
    await report_changes(env, "first change")
    await env.client.delete(JOB, Key(env.namespace, CHECK), propagation="Background")
    await Cloud(env.client, env.namespace).gone(POD, "check", limit=30)
    await env.drive()
    assert "first change" in condition(await env.keystone(), "DatabaseReady")[2]
    assert [event.reason for event in env.events].count("ExistingDatabase") == 1


async def test_consent_reruns_the_check(env):
    env.running = (CHECK,)
    await env.drive()
    await env.client.patch(KIND.resource, env.key, {"metadata": {"annotations": {CONSENT: "accept-$(ADMIN_PASSWORD)"}}})
    await env.drive()
    [container] = (await env.client.get(JOB, Key(env.namespace, CHECK)))["spec"]["template"]["spec"]["containers"]
    assert json.loads(container["command"][-1])["consent"] == "accept-$$(ADMIN_PASSWORD)"


async def test_passed_check_leaves_nothing_behind(env):
    await env.drive()
    assert (await env.conditions())["Ready"] == ("True", "AllReady")
    assert CHECK not in await names(env, JOB) | await names(env, SECRET)


@pytest.mark.slow
async def test_another_server_is_checked_before_pods_can_reach_it(env):
    await env.drive()
    env.running = (CHECK,)
    await edit(env, database={"host": "second.test"})
    assert "first.test" in await connection(env)
    assert (await env.client.get(DEPLOYMENT, env.key))["metadata"]["generation"] == 1
    env.running = ()
    await env.drive()
    assert "second.test" in await connection(env)
    assert (await env.conditions())["Ready"] == ("True", "AllReady")


@pytest.mark.slow
@pytest.mark.parametrize(("forceable", "revision"), [(True, "accept-1"), (False, "")])
async def test_held_move_keeps_its_revision_while_the_check_is_retried(env, forceable, revision):
    await env.drive()
    env.running = (CHECK,)
    await edit(env, database={"host": "second.test"})
    await report_changes(env, "a change", forceable=forceable)

    await env.client.delete(JOB, Key(env.namespace, CHECK), propagation="Background")
    await Cloud(env.client, env.namespace).gone(POD, "check", limit=30)
    await env.drive()

    assert held_change_of(await env.keystone()).revision == revision


@pytest.mark.slow
async def test_forced_move_keeps_its_revision_until_the_check_passes(env):
    await env.drive()
    env.running = (CHECK,)
    await edit(env, database={"host": "second.test"})
    await report_changes(env, "a change", forceable=True)
    await env.client.delete(JOB, Key(env.namespace, CHECK), propagation="Background")
    await Cloud(env.client, env.namespace).gone(POD, "check", limit=30)
    await env.drive()

    await env.client.patch(KIND.resource, env.key, {"metadata": {"annotations": {FORCE_ROLLOUT: "accept-1"}}})
    await env.drive()

    assert held_change_of(await env.keystone()).revision == "accept-1"


async def test_deleting_the_connection_secret_does_not_skip_the_check(env):
    await env.drive()
    env.running = (CHECK,)
    await edit(env, database={"host": "second.test"})
    await env.client.delete(SECRET, Key(env.namespace, "keystone-db-connection"))
    await env.drive()
    assert "first.test" in await connection(env)


@pytest.mark.slow
async def test_database_in_use_is_not_checked_again(env):
    await env.drive()
    env.running = (CHECK,)
    for kind, name in ((DEPLOYMENT, "keystone"), (SECRET, "keystone-db-connection")):  # both at once are a restore
        await env.client.delete(kind, Key(env.namespace, name))
        await env.drive()
    for name in ("keystone-db", "keystone-admin"):
        await env.client.patch(
            SECRET, Key(env.namespace, name), {"data": {"password": base64.b64encode(b"n@w").decode()}}
        )
    await edit(env, image={"tag": "30.0.1"}, bootstrap={"internalEndpoint": "https://internal.test/v3"})
    assert (await env.conditions())["Ready"] == ("True", "AllReady")


@pytest.mark.parametrize("field", ["internalEndpoint", "adminEndpoint"])
def test_endpoint_with_a_password_is_refused(field):
    keystone = given.keystone({"bootstrap": {"adminPasswordSecretRef": {"name": "a"}, field: "https://u:p@id.test"}})
    assert [error.path for error in admission.endpoint(keystone)] == [f"spec.bootstrap.{field}"]


@pytest.mark.parametrize(
    ("declared", "admin", "internal"),
    [
        ({"internalEndpoint": "https://i.test"}, "https://i.test", "https://i.test"),
        ({"internalEndpoint": "https://i.test", "adminEndpoint": "https://a.test"}, "https://a.test", "https://i.test"),
    ],
)
def test_declared_endpoints_are_published(declared, admin, internal):
    keystone = given.keystone({"bootstrap": {"adminPasswordSecretRef": {"name": "admin"}, **declared}})
    [container] = children.bootstrap(keystone, "config", "1")["spec"]["template"]["spec"]["containers"]
    assert {f"--bootstrap-admin-url={admin}", f"--bootstrap-internal-url={internal}"} <= set(container["command"])
