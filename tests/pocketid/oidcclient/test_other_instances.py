"""Other namespaces and instances can affect a client only as far as they are authorized."""

import pytest
from tests.fakes.pocketid import Fake, serving

from moorage.core.meta import JsonObject, Key
from moorage.pocketid.types.api import KIND as API
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND
from moorage.pocketid.types.usergroup import KIND as USER_GROUP

from .harness import CALLBACK, INSTANCE_KEY, KEY, NAMESPACE, Harness, condition
from .tenants import create_in, create_namespaces, create_own_instance, label_instance


async def test_group_in_a_disallowed_namespace_does_not_restrict_a_client(env: Harness) -> None:
    """Otherwise any user who can create a group could lock users out of any client, and block its deletion."""
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"spec": {"allowedNamespaces": []}})
    await create_namespaces(env, "elsewhere")
    listed = [{"name": KEY.name, "namespace": NAMESPACE}]
    await create_in(env, "elsewhere", USER_GROUP, "intruders", {"allowedOIDCClients": listed})
    await env.create()
    await env.settle()
    assert (await env.ready_status())[0] == "True/Reconciled"
    assert env.server_client().settings["isGroupRestricted"] is False
    await env.client.delete(KIND.resource, KEY)
    await env.settle()
    assert await env.stored() is None


async def test_group_in_another_namespace_counts_only_if_trusted(
    env: Harness,
) -> None:
    """Withdrawing the trust later keeps the client restricted."""
    await create_namespaces(env, "elsewhere")
    listed = [{"name": KEY.name, "namespace": NAMESPACE}]
    await create_in(env, "elsewhere", USER_GROUP, "tenant", {"allowedOIDCClients": listed})
    id = env.add_server_group("tenant")
    key, status = Key("elsewhere", "tenant"), {"groupID": id, "conditions": [condition()]}
    await env.client.patch(USER_GROUP.resource, key, {"status": status}, subresource="status")
    await env.create()
    await env.settle()
    assert env.server_client().settings["isGroupRestricted"] is False
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"spec": {"adminNamespaces": ["elsewhere"]}})
    await env.settle()
    assert (env.server_client().settings["isGroupRestricted"], env.server_client().groups) == (True, {id})
    closed = {"allowedNamespaces": [], "adminNamespaces": None}
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"spec": closed})
    await env.settle()
    assert env.server_client().settings["isGroupRestricted"] is True
    assert (await env.status())["groupsVanished"] is True


async def test_group_moving_from_another_instance_keeps_the_client_restricted(env: Harness) -> None:
    await env.create_group("staff", clients=(KEY.name,), made=False)
    await env.set_status(USER_GROUP, "staff", {"instance": {"namespace": "gone", "name": "gone"}}, ready=True)
    await env.create()
    await env.settle()
    assert (await env.ready_status())[0] == "False/ReconcileError"
    assert env.server_client().settings["isGroupRestricted"] is True


@pytest.mark.case("B74", "PIDX4")
async def test_client_has_one_owner_across_two_urls_of_a_server(env: Harness) -> None:
    await label_instance(env, team="a")
    await create_namespaces(env, "team-b")
    await create_own_instance(env, "team-b", env.url.replace("127.0.0.1", "localhost"), env.fake, team="b")
    await env.client.patch(INSTANCE.resource, Key("team-b", "own"), {"spec": {"adminNamespaces": [NAMESPACE]}})
    await env.create(instanceSelector={"matchLabels": {"team": "a"}})
    await env.settle()
    secret = await env.verified_secret()
    spec = {"name": KEY.name, "callbackUrls": [CALLBACK], "instanceSelector": {"matchLabels": {"team": "b"}}}
    await create_in(env, "team-b", KIND, "second", spec)
    env.fake.journal.clear()
    await env.settle(Key("team-b", "second"))
    second = await env.client.get(KIND.resource, Key("team-b", "second"))
    (ready_condition,) = second["status"]["conditions"]
    assert (ready_condition["status"], ready_condition["reason"]) == ("False", "Conflict")
    assert str(KEY) in ready_condition["message"]
    assert env.server_writes() == []
    assert await env.verified_secret() == secret


@pytest.mark.case("B74", "PIDX4")
async def test_instance_with_a_rejected_key_reserves_no_name(env: Harness) -> None:
    await label_instance(env, team="a")
    await create_namespaces(env, "team-b")
    untrusted = Fake()
    untrusted.api_key = "no-key-of-that-server-0123456789"
    await create_own_instance(env, "team-b", env.url, untrusted, team="b")
    spec = {"name": KEY.name, "callbackUrls": [CALLBACK], "instanceSelector": {"matchLabels": {"team": "b"}}}
    await create_in(env, "team-b", KIND, "first", spec)
    await env.settle(Key("team-b", "first"))
    await env.create(instanceSelector={"matchLabels": {"team": "a"}})
    await env.settle()
    assert (await env.ready_status())[0] == "True/Reconciled"
    await env.verified_secret()


async def untrusted(env: Harness, id: str) -> None:
    """Create evil/x, a Ready client with this ID on an untrusted user's own server."""
    await create_namespaces(env, "evil")
    own = Fake()
    async with serving(own) as url:
        await create_own_instance(env, "evil", url, own, team="evil")
        selector = {"matchLabels": {"team": "evil"}}
        spec = {"clientID": id, "callbackUrls": [CALLBACK], "instanceSelector": selector}
        await create_in(env, "evil", KIND, "x", spec)
        await env.settle(Key("evil", "x"))
    found = await env.client.get(KIND.resource, Key("evil", "x"))
    assert found["status"]["clientID"] == id


@pytest.mark.case("B74", "PIDX4")
@pytest.mark.parametrize("pointed", [False, True], ids=["at its own server", "pointed at ours afterwards"])
async def test_same_id_on_an_untrusted_server_blocks_neither_adoption_nor_deletion(
    env: Harness, *, pointed: bool
) -> None:
    await label_instance(env, team="a")
    await env.create(instanceSelector={"matchLabels": {"team": "a"}})
    await env.settle()
    secret, id = await env.verified_secret(), env.server_client().id
    await untrusted(env, id)
    if pointed:
        external = {"external": {"url": env.url, "apiKeySecretRef": {"name": "pocketid-key", "key": "token"}}}
        await env.client.patch(INSTANCE.resource, Key("evil", "own"), {"spec": external})
    await env.client.patch(KIND.resource, KEY, {"status": {"clientID": None}}, subresource="status")
    await env.settle()
    assert (await env.ready_status())[0] == "True/Reconciled"
    assert (await env.status())["clientID"] == id
    await env.client.delete(KIND.resource, KEY)
    await env.settle()
    assert env.fake.store.clients == {}
    assert not env.fake.authenticates(id, secret)


@pytest.mark.case("B74", "PIDX4")
async def test_conflicting_resource_does_not_inherit_a_deleted_client(env: Harness) -> None:
    await env.create("first", clientID="wiki-app")
    first = Key(NAMESPACE, "first")
    await env.settle(first)
    secret = (await env.credentials("first-oidc-credentials"))["client_secret"]
    await env.create(clientID="wiki-app")
    await env.settle()
    assert (await env.ready_status())[0] == "False/Conflict"
    await env.client.delete(KIND.resource, first)
    await env.settle(first)
    assert env.fake.store.clients == {}
    await env.settle()
    assert (await env.ready_status())[0] == "True/Reconciled"
    assert not env.fake.authenticates("wiki-app", secret)
    await env.verified_secret()


async def test_group_in_an_untrusted_namespace_does_not_block_deletion(env: Harness) -> None:
    """The client's owner could not remove that reference."""
    await create_namespaces(env, "elsewhere")
    await create_in(
        env, "elsewhere", USER_GROUP, "leech", {"allowedOIDCClients": [{"name": KEY.name, "namespace": NAMESPACE}]}
    )
    await env.create()
    await env.settle()
    await env.client.delete(KIND.resource, KEY)
    await env.settle()
    assert await env.stored() is None
    assert env.fake.store.clients == {}


async def test_clients_on_different_servers_may_share_a_name(env: Harness) -> None:
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"spec": {"allowedNamespaces": []}})
    await create_namespaces(env, "team-b", "team-c")
    async with serving(Fake()) as one, serving(Fake()) as other:
        await create_own_instance(env, "team-b", one, env.fake)
        await create_own_instance(env, "team-c", other, env.fake)
        for team in ("team-b", "team-c"):
            await create_in(env, team, KIND, "plain", {"callbackUrls": [CALLBACK]})
            await env.settle(Key(team, "plain"))
            found = await env.client.get(KIND.resource, Key(team, "plain"))
            (ready_condition,) = found["status"]["conditions"]
            assert (ready_condition["status"], ready_condition["message"]) == ("True", ready_condition["message"])


async def test_api_of_another_instance_grants_nothing(env: Harness) -> None:
    await env.create_api("orders", "https://orders.example.org", "read")
    await env.client.patch(
        API.resource,
        Key(NAMESPACE, "orders"),
        {"status": {"instance": {"namespace": "team-b", "name": "own"}}},
        subresource="status",
    )
    await env.create(apiAccess=[{"apiRef": {"name": "orders"}, "clientPermissions": ["read"]}])
    await env.settle()
    ready, message = await env.ready_status()
    assert ready == "False/APIAccessReconcileError"
    assert "PocketIDAPI apps/orders belongs to another PocketIDInstance (team-b/own)" in message
    assert not [line for line in env.server_writes() if "apis" in line]
    await env.edit(apiAccess=None)


async def test_later_matching_instance_does_not_affect_a_bound_client(env: Harness) -> None:
    await env.create()
    await env.settle()
    secret = await env.verified_secret()
    await create_namespaces(env, "rogue")
    async with serving(Fake()) as other:
        await create_own_instance(env, "rogue", other, env.fake)
        await env.client.patch(INSTANCE.resource, Key("rogue", "own"), {"spec": {"allowedNamespaces": ["*"]}})
        await env.settle()
        assert (await env.ready_status())[0] == "True/Reconciled"
        assert (await env.status())["instance"]["namespace"] == NAMESPACE
        assert await env.verified_secret() == secret


@pytest.mark.parametrize(
    ("spec", "field"),
    [
        ({"clientSecretRef": {"name": "pocketid-key", "key": "token"}}, "clientSecretRef"),
        (
            {
                "scim": {
                    "endpoint": "https://scim.example.org",
                    "tokenSecretRef": {"name": "pocketid-key", "key": "token"},
                }
            },
            "scim.tokenSecretRef",
        ),
    ],
)
async def test_client_cannot_reference_the_instances_api_key(env: Harness, spec: JsonObject, field: str) -> None:
    """A user who can write clients may not be allowed to read Secrets."""
    await env.create(**spec)
    await env.settle()
    ready, message = await env.ready_status()
    assert ready.startswith("False/")
    assert f"{field}: Secret pocketid-key holds keys of PocketIDInstance pocketid; name another Secret" in message
    assert env.fake.api_key not in str(env.fake.journal.calls())
    sent = "/secrets" if "clientSecretRef" in spec else "scim"
    assert not [item for item in env.fake.journal.writes() if sent in item.path]
