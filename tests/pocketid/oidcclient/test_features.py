"""A client's optional features: API access, SCIM, public keys, logos and metadata documents."""

import json

import pytest

from moorage.core.meta import Key
from moorage.pocketid.types.oidcclient import KIND, REFRESH

from .features import AUDIENCE, JWK, access, config_map, grants, icon, identity
from .harness import KEY, NAMESPACE, Harness

DOCUMENT = "https://app.example.org/client.json"


# --- API access


@pytest.mark.case("PIDA1", "PIDA4", "PIDA8")
async def test_access_is_granted_and_written_to_the_secret(env: Harness) -> None:
    id = await env.create_api("orders", AUDIENCE, "read", "write")
    await env.create(apiAccess=[access("orders", clientPermissions=["read"], delegatedAccess=True)])
    await env.settle()
    read = next(item.id for item in env.fake.store.apis[id].permissions if item.key == "read")
    assert grants(env) == {id: (True, True, set(), {read})}
    found = await env.credentials()
    assert (found["resource"], found["scopes"]) == (AUDIENCE, "read")
    assert (found["resource_orders"], found["scopes_orders"]) == (AUDIENCE, "read")
    status = await env.status()
    assert (status["managedAPIs"], status["managedAPIPermissionIDs"]) == ([id], [read])
    env.fake.journal.clear()
    await env.settle()
    assert env.server_writes() == []


@pytest.mark.case("PIDA2", "PIDA3")
@pytest.mark.parametrize("case", ["permission", "not ready", "absent"])
async def test_failed_grant_is_reported_and_does_not_block_the_secret(env: Harness, case: str) -> None:
    if case != "absent":
        await env.create_api("orders", AUDIENCE, "read", ready=case != "not ready")
    desired = ["nothing"] if case == "permission" else ["read"]
    await env.create(apiAccess=[access("orders", clientPermissions=desired)])
    await env.settle()
    assert (await env.ready_status())[0] == "False/APIAccessReconcileError"
    assert grants(env) == {}
    await env.verified_secret()


@pytest.mark.case("PIDA5", "PIDA6")
async def test_undeclared_grants_are_revoked_only_while_access_is_declared(env: Harness) -> None:
    from tests.fakes.pocketid.model import Grant

    one, two = await env.create_api("one", AUDIENCE, "read"), await env.create_api("two", f"{AUDIENCE}/two", "read")
    await env.create(apiAccess=[access("one", clientPermissions=["read"])])
    await env.settle()
    env.fake.store.grants[two, env.server_client().id] = Grant(user=True)
    await env.settle()
    assert set(grants(env)) == {one}
    await env.edit(apiAccess=None)
    await env.settle()
    assert grants(env) == {}
    assert "managedAPIs" not in await env.status()
    env.fake.store.grants[two, env.server_client().id] = Grant(user=True)
    await env.settle()
    assert set(grants(env)) == {two}


@pytest.mark.case("PIDA6")
async def test_empty_access_list_revokes_every_grant(env: Harness) -> None:
    from tests.fakes.pocketid.model import Grant

    id = await env.create_api("orders", AUDIENCE, "read")
    await env.create(apiAccess=[])
    await env.settle()
    env.fake.store.grants[id, env.server_client().id] = Grant(client=True)
    await env.settle()
    assert grants(env) == {}
    assert "managedAPIs" not in await env.status()
    env.fake.journal.clear()
    await env.settle()
    assert env.server_writes() == []


# --- SCIM


@pytest.mark.case("PIDP1")
async def test_scim_provider_is_created_updated_and_deleted(env: Harness) -> None:
    await env.set_secret("scim", token="scim-token")
    endpoint = {"endpoint": "https://scim.example.org", "tokenSecretRef": {"name": "scim", "key": "token"}}
    await env.create(scim=endpoint)
    await env.settle()
    (created,) = env.fake.store.providers.values()
    assert (created.endpoint, created.token) == ("https://scim.example.org", "scim-token")
    assert (await env.status())["scimProviderID"] == created.id
    env.fake.journal.clear()
    await env.settle()
    assert env.server_writes() == []
    await env.edit(scim={"endpoint": "https://scim.example.org", "tokenSecretRef": None})
    await env.settle()
    assert next(iter(env.fake.store.providers.values())).token == ""
    await env.edit(scim=None)
    await env.settle()
    assert env.fake.store.providers == {}
    assert "scimProviderID" not in await env.status()


@pytest.mark.case("PIDP1")
async def test_scim_error_does_not_block_the_secret(env: Harness) -> None:
    await env.create(scim={"endpoint": "https://s.example.org", "tokenSecretRef": {"name": "no", "key": "token"}})
    await env.settle()
    assert (await env.ready_status())[0] == "False/SCIMReconcileError"
    assert env.fake.store.providers == {}
    await env.verified_secret()


@pytest.mark.case("PIDP1")
async def test_lost_scim_create_response_causes_no_duplicate(env: Harness) -> None:
    env.fake.faults.add("drop_after", method="POST", path="scim/service-provider")
    await env.create(scim={"endpoint": "https://scim.example.org"})
    await env.settle()
    await env.settle()
    assert len(env.fake.store.providers) == 1
    assert (await env.ready_status())[0] == "True/Reconciled"


# --- public keys


@pytest.mark.case("PIDC11")
async def test_keys_of_all_sources_arrive_in_order_and_do_not_drift(env: Harness) -> None:
    env.fake.at_least("2.17.0")
    await env.reconcile_instance()
    ref = await config_map(env, json.dumps({"keys": [{**JWK, "kid": "two"}, {**JWK, "kid": "three"}]}))
    await env.create(federatedIdentities=identity({"value": {**JWK, "extra": "dropped"}}, ref))
    await env.settle()
    assert (await env.ready_status())[0] == "True/Reconciled"
    kids = [key["kid"] for key in env.server_client().settings["federatedIdentities"][0]["publicKeys"]]
    assert kids == ["one", "two", "three"]
    env.fake.journal.clear()
    await env.settle()
    assert env.server_writes() == []


async def test_private_key_is_neither_sent_nor_reported(env: Harness) -> None:
    env.fake.at_least("2.17.0")
    await env.reconcile_instance()
    await env.set_secret("signing", key=json.dumps({"keys": [JWK, {**JWK, "d": "private-part-0123456789"}]}))
    ref = {"valueFrom": {"secretKeyRef": {"name": "signing", "key": "key"}}}
    env.fake.journal.clear()
    await env.create(federatedIdentities=identity(ref))
    await env.settle()
    ready, message = await env.ready_status()
    assert ready == "False/PublicKeyError"
    assert "private-part" not in message + repr(env.events)
    assert env.server_writes() == []


async def test_empty_key_source_is_an_error_and_changes_nothing(env: Harness) -> None:
    env.fake.at_least("2.17.0")
    await env.reconcile_instance()
    await env.create(federatedIdentities=identity({"value": JWK}))
    await env.settle()
    gone = {"valueFrom": {"configMapKeyRef": {"name": "gone", "key": "jwks", "optional": True}}}
    await env.edit(federatedIdentities=identity(gone))
    env.fake.journal.clear()
    await env.settle()
    assert (await env.ready_status())[0] == "False/PublicKeyError"
    assert env.server_client().settings["federatedIdentities"][0]["publicKeys"] != []
    assert env.server_writes() == []


@pytest.mark.pocketid("2.14.0")
async def test_keys_are_not_sent_to_a_server_that_would_ignore_them(env: Harness) -> None:
    """Such a server would trust the issuer's own key set instead."""
    await env.create(federatedIdentities=identity({"value": JWK}))
    await env.settle()
    ready, message = await env.ready_status()
    assert ready == "False/UnsupportedVersion"
    assert "2.15" in message
    assert all(not client.settings["federatedIdentities"] for client in env.fake.store.clients.values())


# --- logos


@pytest.mark.case("PIDL2", "PIDL5", "PIDL6", "PIDL11", "PIDL12")
async def test_rejected_dark_logo_does_not_affect_the_light_one(env: Harness) -> None:
    env.fake.logos[icon("dark")] = "missing"
    await env.create(
        description="pages", logo={"logoUrl": icon("{{name}}"), "darkLogoUrl": icon("dark"), "nameOverride": "book"}
    )
    await env.settle()
    status = await env.status()
    assert env.server_writes()[0] == "POST clients"
    assert (status["logoUrl"], status["logoReachable"]) == (icon("book"), True)
    assert ("darkLogoUrl" in status, status["darkLogoReachable"]) == (False, False)
    assert set(env.server_client().logos) == {"light"}
    assert env.server_client().settings["description"] == "pages"
    assert (await env.ready_status())[0] == "True/Reconciled"
    assert env.fake.downloads.count(icon("dark")) >= 1


@pytest.mark.case("PIDL6", "PIDL9")
async def test_rejected_logo_is_not_retried_by_the_same_process(env: Harness) -> None:
    from tests.crashpoints import reconcile_until_stable

    from moorage.pocketid.oidcclient.controller import CONTROLLER

    from .harness import sync_cache

    env.fake.logos[icon("x")] = "missing"
    await env.create(logo={"logoUrl": icon("x")})
    async with env.context() as ctx:
        await reconcile_until_stable(CONTROLLER, ctx, KEY)
        await env.edit(description="new")
        await sync_cache(env, ctx)
        await reconcile_until_stable(CONTROLLER, ctx, KEY)
    assert env.fake.downloads == [icon("x")]


@pytest.mark.case("PIDL7")
async def test_logo_is_deleted_if_its_new_url_is_rejected(env: Harness) -> None:
    await env.create(logo={"logoUrl": icon("a")})
    await env.settle()
    env.fake.logos[icon("b")] = "missing"
    await env.edit(logo={"logoUrl": icon("b")})
    await env.settle()
    assert env.server_client().logos == {}
    assert "logoUrl" not in await env.status()


@pytest.mark.case("PIDL8")
async def test_rejected_download_of_the_applied_url_deletes_nothing(env: Harness) -> None:
    await env.create(logo={"logoUrl": icon("a")})
    await env.settle()
    env.server_client().logos.clear()
    env.fake.logos[icon("a")] = "missing"
    env.fake.journal.clear()
    await env.settle()
    assert (await env.status())["logoUrl"] == icon("a")
    assert not [line for line in env.server_writes() if line.startswith("DELETE")]


@pytest.mark.case("PIDL10")
async def test_uploaded_logo_is_left_alone(env: Harness) -> None:
    await env.create()
    await env.settle()
    env.server_client().logos["light"] = ("image/png", b"mine")
    await env.settle()
    assert env.server_client().logos["light"] == ("image/png", b"mine")


@pytest.mark.case("PIDL10")
async def test_a_new_default_template_replaces_an_uploaded_logo_only_on_request(env, monkeypatch):
    await env.create()
    await env.settle()
    env.server_client().logos["light"] = ("image/png", b"mine")
    monkeypatch.setenv("DEFAULT_LOGO_URL", icon("{{name}}"))
    await env.settle()
    assert env.server_client().logos["light"] == ("image/png", b"mine")
    assert "logoUrl" not in await env.status()
    await env.edit(logo={"autoGenerate": True})
    await env.settle()
    assert (await env.status())["logoUrl"] == icon("wiki")


@pytest.mark.case("PIDL5")
async def test_undeclared_logo_is_deleted_once(env: Harness) -> None:
    await env.create(logo={"logoUrl": icon("a")})
    await env.settle()
    await env.edit(logo=None)
    await env.settle()
    assert env.server_client().logos == {}
    env.server_client().logos["light"] = ("image/png", b"mine")
    await env.settle()
    assert env.server_client().logos["light"] == ("image/png", b"mine")


@pytest.mark.case("PIDL1", "PIDL3", "PIDL4")
async def test_operator_logo_template_is_only_a_default(env: Harness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("DEFAULT_LOGO_URL", icon("{{name}}"))
    await env.create()
    await env.settle()
    assert (await env.status())["logoUrl"] == icon("wiki")
    await env.edit(logo={"autoGenerate": False})
    await env.settle()
    assert env.server_client().logos == {}
    await env.edit(logoUrl=icon("deprecated"), logo={"logoUrl": icon("own")})
    await env.settle()
    assert (await env.status())["logoUrl"] == icon("deprecated")


# --- metadata documents


@pytest.mark.case("PIDF5", "PIDC2", "B75")
async def test_document_client_is_adopted_after_its_first_authorization(env: Harness) -> None:
    await env.create(clientID=DOCUMENT, callbackUrls=None, description="ours", skipConsent=True)
    await env.settle()
    assert (await env.ready_status())[0] == "False/AwaitingFirstAuthorization"
    assert env.server_writes() == []
    env.fake.place_cimd_client(DOCUMENT, "App", ["https://app.example.org/cb"])
    await env.settle()
    assert (await env.ready_status())[0] == "True/Reconciled"
    assert [line.split()[0] for line in env.server_writes()] == ["UPDATE"]
    assert env.server_client().settings["description"] == "ours"
    assert env.server_client().settings["name"] == "App"
    status = await env.status()
    assert (status["clientType"], status["callbackUrls"]) == ("cimd", ["https://app.example.org/cb"])
    found = await env.credentials()
    assert found["client_id"] == DOCUMENT
    assert "client_secret" not in found
    env.fake.journal.clear()
    await env.settle()
    assert env.server_writes() == []
    env.server_client().settings |= {
        "name": "App 2",
        "callbackURLs": ["https://app.example.org/new"],
        "pkceEnabled": True,
    }
    await env.settle()
    assert env.server_writes() == [], "what the document says now is no drift"
    assert (await env.status())["callbackUrls"] == ["https://app.example.org/new"]


@pytest.mark.case("PIDF6")
async def test_failed_metadata_refresh_is_not_repeated(env: Harness) -> None:
    env.fake.place_cimd_client(DOCUMENT, "App", ["https://app.example.org/cb"])
    await env.create(clientID=DOCUMENT, callbackUrls=None)
    await env.settle()
    env.fake.journal.clear()
    await env.annotate(refresh_client_metadata="true")
    await env.reconcile_once()
    assert (await env.ready_status())[0] == "False/MetadataRefreshError"
    stored = await env.stored()
    assert stored is not None
    assert REFRESH not in (stored["metadata"].get("annotations") or {})
    await env.settle()
    assert len([line for line in env.server_writes() if line.endswith("/refresh")]) == 1
    assert (await env.ready_status())[0] == "True/Reconciled"


@pytest.mark.case("PIDA7")
async def test_cimd_granted_apis_are_reported_but_not_managed(env: Harness) -> None:
    id = await env.create_api("orders", AUDIENCE, "read")
    env.fake.store.apis[id].cimd = True
    env.fake.place_cimd_client(DOCUMENT, "App", ["https://app.example.org/cb"])
    await env.create(clientID=DOCUMENT, callbackUrls=None)
    await env.settle()
    assert (await env.status()).get("cimdGrantedAPIs") == [AUDIENCE]
    assert "managedAPIs" not in await env.status()
    assert not [line for line in env.server_writes() if "apis" in line], "it is reported only"
    await env.client.delete(KIND.resource, Key(NAMESPACE, "wiki"))
    await env.settle()
    assert env.fake.store.clients == {}
