"""A client's resource outlasts the client, whatever a gateway answers, and finds it again after losing its status."""

import pytest

from moorage.core.meta import Key
from moorage.kube.resources import SECRETS
from moorage.pocketid.types.oidcclient import KIND

from .harness import KEY, SECRET, Harness, add_server_client, create_ready_client
from .tenants import TENANT, create_namespaces, create_tenant_client, reconcile_tenant

NOT_FOUND = {"status": 404, "code": "not_found"}
GATEWAYS = {
    "not_found to everything": ("status", NOT_FOUND | {"path": "clients*"}),
    "not_found to each client": ("status", NOT_FOUND | {"path": "clients/*"}),
    "not_found to deletions": ("status", NOT_FOUND | {"method": "DELETE"}),
    "success to deletions": ("status", {"method": "DELETE", "status": 200}),
    "a login page": ("page", {"path": "clients*"}),
    "a redirect": ("redirect", {"path": "clients*"}),
}


@pytest.mark.parametrize(("kind", "rule"), GATEWAYS.values(), ids=GATEWAYS)
async def test_deletion_waits_while_a_gateway_answers(env: Harness, kind, rule):
    secret = await create_ready_client(env)
    id = env.server_client().id
    env.fake.faults.add(kind, times=-1, **rule)

    await env.client.delete(KIND.resource, KEY)
    await env.reconcile_once()
    assert await env.stored() is not None

    env.fake.faults.clear()
    await env.settle()
    assert (await env.stored(), await env.login(id, secret)) == (None, 401)


async def test_deletion_of_a_client_that_is_gone_ends(env: Harness):
    await create_ready_client(env)
    env.fake.store.clients.clear()

    await env.client.delete(KIND.resource, KEY)
    await env.settle()

    assert await env.stored() is None


async def lose_status_and_rename(env: Harness) -> str:
    """The client was adopted by its name, so its ID does not follow from the resource."""
    add_server_client(env, "adopted", name=KEY.name)
    secret = await create_ready_client(env)

    await env.client.patch(KIND.resource, KEY, {"status": None}, subresource="status")
    env.server_client().settings["name"] = "renamed by hand"
    return secret


async def test_client_is_found_by_the_id_in_its_secret(env: Harness):
    secret = await lose_status_and_rename(env)

    await env.settle()

    assert list(env.fake.store.clients) == ["adopted"]
    assert ((await env.status())["clientID"], await env.verified_secret()) == ("adopted", secret)


async def test_client_that_only_its_secret_names_is_deleted(env: Harness):
    await lose_status_and_rename(env)

    await env.client.delete(KIND.resource, KEY)
    await env.settle()

    assert (await env.stored(), env.fake.store.clients) == (None, {})


async def test_tenant_cannot_take_or_delete_a_client_by_naming_it_in_its_secret(env: Harness):
    await create_namespaces(env, TENANT.namespace)
    own = (await create_tenant_client(env))["status"]["clientID"]
    del env.fake.store.clients[own]
    add_server_client(env, "payroll", name="Payroll")
    await env.client.patch(SECRETS, Key(TENANT.namespace, SECRET), {"stringData": {"client_id": "payroll"}})
    await env.client.patch(KIND.resource, TENANT, {"status": None}, subresource="status")
    env.fake.journal.clear()

    [ready] = (await reconcile_tenant(env))["status"]["conditions"]
    await env.client.delete(KIND.resource, TENANT)
    await env.settle(TENANT)

    assert (ready["reason"], env.server_writes()) == ("NotPermitted", [])
