"""A namespace that an instance no longer allows can still remove access, and cannot add any."""

from unittest.mock import Mock

import pytest

from moorage.kube.resources import SECRETS
from moorage.pocketid import metrics

from .instance.harness import NAME, SPEC
from .site import CALLBACK, Site

OTHER_CALLBACK = "https://app.example.org/other"
AUDIENCE = "https://orders.example.org"
ROLE = {"key": "role", "value": "editor"}
JOB = {"issuer": "https://ci.example.org", "subject": "job"}


@pytest.fixture
async def site(tmp_path):
    async with Site.open(tmp_path) as opened:
        await opened.apply("Instance", NAME, SPEC | {"allowedNamespaces": ["blog"]})
        yield opened


async def withdraw(site):
    await site.settle()
    await site.apply("Instance", NAME, SPEC | {"allowedNamespaces": []})
    await site.settle()


async def edit(site, kind, name, spec):
    assert await site.apply(kind, name, spec)
    await site.settle()
    assert (await site.ready(kind, name))[0] == "NotPermitted"


async def secret_names(site):
    secrets = (await site.client.list(SECRETS)).items
    return {item["metadata"]["name"] for item in secrets if item["metadata"]["namespace"] == "blog"}


def only_client(site):
    (client,) = site.fake.store.clients.values()
    return client


def group_names(site):
    return {site.fake.store.groups[id].name for id in only_client(site).groups}


async def test_user_loses_access_and_gains_none(site):
    await site.apply("User", "blog/ada", {"customClaims": [ROLE], "apiKeys": [{"name": "pipeline"}]})
    await withdraw(site)
    assert await site.browser("ada")

    spec = {"disabled": True, "customClaims": [{"key": "tier", "value": "gold"}], "firstName": {"value": "New"}}
    await edit(site, "User", "blog/ada", spec)
    ada = (await site.users())["ada"]
    assert (ada["disabled"], ada["customClaims"], ada["firstName"]) == (True, [], "")
    assert not site.fake.store.keys
    assert await secret_names(site) == {"ada-user-data"}

    await edit(site, "User", "blog/ada", {"disabled": False})
    assert not await site.browser("ada")


async def test_deleted_user_is_neither_recreated_nor_counted_at_every_resync(site, monkeypatch):
    counter = Mock()
    monkeypatch.setattr(metrics, "EXTERNAL_DELETIONS", counter)
    await site.apply("User", "blog/ada", {})
    await withdraw(site)
    site.fake.store.delete_user((await site.users())["ada"]["id"])

    await site.settle()
    assert "ada" not in await site.users()
    counter.labels.assert_not_called()


async def test_public_client_stays_proven(site):
    await site.apply("OIDCClient", "blog/wiki", {"clientID": "wiki", "isPublic": True, "callbackUrls": [CALLBACK]})
    await withdraw(site)

    await edit(site, "OIDCClient", "blog/wiki", {"clientID": "wiki", "isPublic": True, "callbackUrls": []})
    assert only_client(site).settings["callbackURLs"] == []


async def test_promoted_user_is_left_alone(site):
    await site.apply("User", "blog/ada", {})
    await withdraw(site)
    settings = site.fake.store.users[(await site.users())["ada"]["id"]].settings
    settings["isAdmin"] = True

    await edit(site, "User", "blog/ada", {"disabled": True})
    assert not (await site.users())["ada"]["disabled"]


async def test_group_loses_members_and_gains_none(site):
    for name in ("ada", "bob", "cy"):
        await site.apply("User", name, {})
    await site.apply("UserGroup", "blog/staff", {"users": {"usernames": ["ada", "bob"]}, "customClaims": [ROLE]})
    await withdraw(site)

    await edit(site, "UserGroup", "blog/staff", {"users": {"usernames": ["ada", "cy"]}})
    (group,) = site.fake.store.groups.values()
    assert (group.users, group.claims) == ({(await site.users())["ada"]["id"]}, [])


async def test_client_loses_groups_and_gains_none(site):
    for name in ("staff", "guests", "others"):
        await site.apply("UserGroup", f"blog/{name}", {})
    await site.apply("UserGroup", "blog/listing", {"allowedOIDCClients": [{"name": "wiki"}]})
    await site.apply("OIDCClient", "blog/wiki", {"allowedUserGroups": [{"name": "staff"}, {"name": "guests"}]})
    await withdraw(site)

    await edit(site, "OIDCClient", "blog/wiki", {"allowedUserGroups": [{"name": "staff"}, {"name": "others"}]})
    assert group_names(site) == {"staff", "listing"}


async def test_open_client_can_be_restricted_but_not_opened(site):
    await site.apply("UserGroup", "blog/staff", {})
    await site.apply("OIDCClient", "blog/wiki", {})
    await withdraw(site)

    for spec in ({"allowedUserGroups": [{"name": "staff"}]}, {"allowAllUsers": True}):
        await edit(site, "OIDCClient", "blog/wiki", spec)
        assert (only_client(site).settings["isGroupRestricted"], group_names(site)) == (True, {"staff"})


async def test_client_settings_only_get_stricter(site):
    spec = {"callbackUrls": [CALLBACK, OTHER_CALLBACK], "federatedIdentities": [JOB], "refreshTokenDurationMinutes": 90}
    await site.apply("OIDCClient", "blog/wiki", spec)
    await withdraw(site)

    narrower = {"pkceEnabled": True, "accessTokenDurationMinutes": 5}
    wider = {"skipConsent": True, "refreshTokenDurationMinutes": 120}
    mixed = {
        "callbackUrls": [CALLBACK, "https://new.example.org/cb"],
        "federatedIdentities": [JOB | {"subject": "new"}],
    }
    await edit(site, "OIDCClient", "blog/wiki", narrower | wider | mixed)

    client = await site.admin("GET", f"oidc/clients/{only_client(site).id}")
    assert client.items() >= (narrower | {"skipConsent": False, "refreshTokenDurationMinutes": 90}).items()
    assert client["callbackURLs"] == [CALLBACK]
    assert not client["credentials"].get("federatedIdentities")


async def test_client_loses_permissions_and_gains_none(site):
    permissions = [{"key": key, "name": key} for key in ("read", "write", "purge")]
    await site.apply("API", "orders", {"resource": AUDIENCE, "permissions": permissions, "allowedNamespaces": ["blog"]})

    def access(*keys):
        return {"apiAccess": [{"apiRef": {"namespace": "pocket-id", "name": "orders"}, "clientPermissions": [*keys]}]}

    async def granted():
        keys = [item["key"] for item in permissions]
        return [key for key in keys if await site.gets_token("blog/wiki", resource=AUDIENCE, scope=key)]

    await site.apply("OIDCClient", "blog/wiki", access("read", "write"))
    await withdraw(site)

    await edit(site, "OIDCClient", "blog/wiki", access("read", "purge"))
    assert await granted() == ["read"]

    await edit(site, "OIDCClient", "blog/wiki", {"apiAccess": []})
    assert await granted() == []


async def test_replaced_client_is_left_alone(site):
    await site.apply("OIDCClient", "blog/wiki", {"clientID": "wiki", "callbackUrls": [CALLBACK]})
    await withdraw(site)
    only_client(site).secrets.clear()
    only_client(site).settings.update(name="Theirs", callbackURLs=[OTHER_CALLBACK])

    await site.settle()
    assert only_client(site).settings["callbackURLs"] == [OTHER_CALLBACK]


async def test_deletions_go_through(site):
    resources = [("User", "blog/ada"), ("UserGroup", "blog/staff"), ("OIDCClient", "blog/wiki")]
    for kind, name in resources:
        await site.apply(kind, name, {})
    await withdraw(site)

    for kind, name in resources:
        await site.remove(kind, name)
    await site.settle()

    assert (await site.users())["ada"]["disabled"]
    assert (site.fake.store.groups, site.fake.store.clients) == ({}, {})
