"""The behavior that Moorage relies on. These tests run on the fake, and with `make contract` on a real Pocket-ID."""

from datetime import UTC, datetime, timedelta

import aiohttp
import pytest
from tests.pocketid.contract.clients import WHOLE

from moorage.core.secret import SecretText
from moorage.http.client import Calls
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import AlreadyExists, Forbidden, NotFound, Refused
from moorage.pocketid.rest.models import Access, Claim, Permission
from moorage.pocketid.rest.requests import Server
from moorage.pocketid.rest.version import Feature
from moorage.pocketid.user.keys import default_scopes


async def is_at_least(pocketid: PocketID, *version: int) -> bool:
    """Whether the server has this version. A build that is no release counts as the newest."""
    number = (await pocketid.get_current_version()).number
    return number is None or number >= version


async def needs(pocketid: PocketID, *version: int) -> None:
    if not await is_at_least(pocketid, *version):
        pytest.skip(f"needs Pocket-ID {'.'.join(map(str, version))}")


def tomorrow() -> datetime:
    return datetime.now(UTC) + timedelta(days=1)


async def test_version_is_supported(pocketid: PocketID) -> None:
    assert (await pocketid.get_current_version()).is_supported
    assert (await pocketid.get_issuer()).startswith("http")


async def test_writing_back_a_client_changes_nothing(pocketid: PocketID) -> None:
    await pocketid.create_oidc_client({**WHOLE, "credentials": {}})
    await pocketid.create_oidc_client_secret("whole")
    before = await pocketid.get_oidc_client("whole")
    await pocketid.update_oidc_client(before, {})
    after = await pocketid.get_oidc_client("whole")
    assert (after.body(), after.secrets) == (before.body(), before.secrets)
    assert after.body()["callbackURLs"] == WHOLE["callbackURLs"]


async def authenticates(pocketid: PocketID, secret: SecretText) -> bool:
    form = {"grant_type": "client_credentials", "client_id": "app", "client_secret": secret.reveal()}
    async with (
        aiohttp.ClientSession() as session,
        session.post(f"{pocketid.url}/api/oidc/token", data=form) as response,
    ):
        return response.status == 200


async def test_secrets_overlap_until_one_is_deleted(pocketid: PocketID) -> None:
    await pocketid.create_oidc_client({"id": "app", "name": "app"})
    old = await pocketid.create_oidc_client_secret("app")
    new = await pocketid.create_oidc_client_secret("app", SecretText("a-supplied-secret-value"))
    assert [await authenticates(pocketid, item.value) for item in (old, new)] == [True, True]
    await pocketid.delete_oidc_client_secret("app", old.secret.id)
    assert [await authenticates(pocketid, item.value) for item in (old, new)] == [False, True]


async def test_client_is_created_updated_and_deleted(pocketid: PocketID) -> None:
    created = await pocketid.create_oidc_client({"name": "app"})
    assert (await pocketid.get_oidc_client(created.client.id)).name == "app"
    changed = await pocketid.update_oidc_client(created.client, {"notes": "new"})
    assert changed.raw["notes"] == "new"
    await pocketid.delete_oidc_client(created.client.id)
    with pytest.raises(NotFound):
        await pocketid.get_oidc_client(created.client.id)
    with pytest.raises(NotFound):
        await pocketid.delete_oidc_client(created.client.id)


async def test_groups_are_set_and_read_back(pocketid: PocketID) -> None:
    client = (await pocketid.create_oidc_client({"id": "app", "name": "app"})).client
    groups = [await pocketid.create_user_group(name, name) for name in ("aa", "bb")]
    await pocketid.update_oidc_client_allowed_groups("app", [group.id for group in groups] + ["nope"])
    assert (await pocketid.get_oidc_client(client.id)).group_ids == {group.id for group in groups}
    listed = (await pocketid.list_oidc_clients())[0]
    assert listed.group_count == 2
    assert listed.groups is None or {group.name for group in listed.groups} == {"aa", "bb"}
    await pocketid.update_oidc_client_allowed_groups("app", [])
    assert (await pocketid.get_oidc_client(client.id)).group_ids == frozenset()


async def test_scim_provider_is_created_updated_and_deleted(pocketid: PocketID) -> None:
    await pocketid.create_oidc_client({"id": "app", "name": "app"})
    assert await pocketid.get_oidc_client_scim_service_provider("app") is None
    created = await pocketid.create_scim_service_provider("app", "https://s.example/scim", SecretText("scim-token"))
    assert await pocketid.get_oidc_client_scim_service_provider("app") == created
    cleared = await pocketid.update_scim_service_provider(created.id, "app", created.endpoint, SecretText(""))
    assert not cleared.token
    await pocketid.delete_scim_service_provider(created.id)
    assert await pocketid.get_oidc_client_scim_service_provider("app") is None


async def test_api_permission_and_grant_operations(pocketid: PocketID) -> None:
    await pocketid.create_oidc_client({"id": "app", "name": "app"})
    api = await pocketid.create_api("Orders", "https://orders.example/")
    assert api.resource == "https://orders.example"
    assert (await pocketid.find_api_of("https://orders.example//")) == await pocketid.get_api(api.id)
    api = await pocketid.update_api_permissions(
        api.id, [Permission("read", "Read", "may read"), Permission("write", "Write")]
    )
    assert [item.key for item in api.permissions] == ["read", "write"]
    ids = api.permission_ids()
    wanted = Access(client=True, client_permissions=frozenset(ids.values()))
    assert await pocketid.set_api_client_grant(api.id, "app", wanted) == wanted
    assert [(row.api.id, row.access) for row in await pocketid.list_api_client_grants("app")] == [(api.id, wanted)]
    assert [(row.id, row.name, row.access) for row in await pocketid.list_api_holders(api.id)] == [
        ("app", "app", wanted)
    ]
    await pocketid.set_api_client_grant(api.id, "app", Access(client=True, client_permissions=frozenset({ids["read"]})))
    assert (await pocketid.list_api_holders(api.id))[0].access.client_permissions == {ids["read"]}
    opened = await pocketid.set_api_cimd_access(api.id, True, [ids["read"]])
    assert (opened.allow_cimd, [item.key for item in opened.permissions if item.allowed_for_cimd]) == (True, ["read"])
    await pocketid.remove_api_client_grant(api.id, "app")
    await pocketid.remove_api_client_grant(api.id, "app")
    assert await pocketid.list_api_client_grants("app") == ()
    assert await pocketid.list_api_holders(api.id) == ()
    assert (await pocketid.update_api(api.id, "Orders 2")).name == "Orders 2"
    await pocketid.delete_api(api.id)
    assert await pocketid.find_api_of("https://orders.example") is None


async def test_group_member_and_claim_operations(pocketid: PocketID) -> None:
    user = await pocketid.create_user({"username": "ann", "email": "ann@example.com", "firstName": "Ann"})
    group = await pocketid.create_user_group("devs", "Developers")
    assert (await pocketid.update_user_group_users(group.id, [user.id, "nope"])).users == {user.id}
    claims = (Claim("team", "a"), Claim("level", "1"))
    assert await pocketid.update_user_group_custom_claims(group.id, claims) == claims
    read = await pocketid.get_user_group(group.id)
    assert (read.claims, read.user_count, read.client_ids) == (claims, 1, frozenset())
    with pytest.raises(AlreadyExists) as taken:
        await pocketid.create_user_group("devs", "Others")
    assert taken.value.property == "name"
    assert (await pocketid.update_user_group(group.id, "engineers", "Engineers")).name == "engineers"
    assert [(row.id, row.user_count, row.users) for row in await pocketid.list_user_groups()] == [(group.id, 1, None)]
    await pocketid.delete_user_group(group.id)
    assert await pocketid.find_user_group_named("engineers") is None


async def test_user_login_code_and_api_key_operations(pocketid: PocketID, http: Calls) -> None:
    user = await pocketid.create_user({"username": "Ann", "email": "ann@example.com", "isAdmin": True})
    assert await pocketid.find_user_named("aNN") == user
    assert await pocketid.update_user_custom_claims(user.id, [Claim("k", "v")]) == (Claim("k", "v"),)
    code = await pocketid.create_one_time_access_token(user.id, timedelta(hours=1))
    assert len(code.reveal()) == 12
    scopes = sorted(default_scopes(is_admin=True)) if await pocketid.supports(Feature.KEY_SCOPES) else []
    created = await pocketid.create_api_key_for_user(user.id, "automation", tomorrow(), "for CI", scopes)
    own = PocketID(http, Server(pocketid.url, created.token))
    assert user.id in {item.id for item in await own.list_users()}
    if scopes:
        await pocketid.update_api_key_scopes(user.id, created.key.id, ["account:read"])
        with pytest.raises(Forbidden):
            await own.list_users()
    await pocketid.delete_api_key(user.id, created.key.id)
    with pytest.raises(NotFound):
        await pocketid.delete_api_key(user.id, created.key.id)
    await pocketid.log_out()
    changed = await pocketid.update_user(await pocketid.get_user(user.id), {"disabled": True})
    assert (changed.disabled, changed.is_admin, changed.email) == (True, True, "ann@example.com")
    with pytest.raises(Forbidden):
        await pocketid.create_api_key_for_user(user.id, "again", tomorrow(), scopes=scopes)
    await pocketid.delete_user(user.id)
    assert await pocketid.find_user_named("ann") is None


async def test_listed_prefix_begins_the_secret(pocketid: PocketID) -> None:
    await pocketid.create_oidc_client({"id": "app", "name": "app"})
    for supplied in (None, SecretText("pid_cs_a-supplied-secret-value")):
        created = await pocketid.create_oidc_client_secret("app", supplied)
        length = 11 if await is_at_least(pocketid, 3, 3) else 4
        assert created.secret.prefix == created.value.reveal()[:length]


async def test_unknown_permission_is_never_granted(pocketid: PocketID) -> None:
    await pocketid.create_oidc_client({"id": "app", "name": "app"})
    api = await pocketid.create_api("Orders", "https://orders.example")
    unknown = Access(client=True, client_permissions=frozenset({"nope"}))

    if await is_at_least(pocketid, 3, 2):
        with pytest.raises(Refused):
            await pocketid.set_api_client_grant(api.id, "app", unknown)
    else:
        assert await pocketid.set_api_client_grant(api.id, "app", unknown) == Access(client=True)


# --- version 3


async def test_update_keeps_what_it_does_not_name(pocketid: PocketID) -> None:
    await needs(pocketid, 3, 0)
    kept = {"disabled": True, "deviceCodeEnabled": False, "tokenSigningAlg": "ES256", "notes": "kept"}
    stale = (await pocketid.create_oidc_client({"id": "app", "name": "app"})).client
    await pocketid.update_oidc_client(stale, kept)
    assert (await pocketid.update_oidc_client(stale, {"name": "renamed"})).raw.items() >= kept.items()

    group = await pocketid.create_user_group("devs", "Developers")
    await pocketid.update_user_group_notes(group.id, "kept")
    assert (await pocketid.update_user_group(group.id, "engineers", "Engineers")).notes == "kept"

    api = await pocketid.create_api("Orders", "https://orders.example")
    await pocketid.update_api_setting(api.id, Feature.API_SIGNING_ALG, "ES256")
    assert (await pocketid.update_api(api.id, "Renamed")).access_token_signing_alg == "ES256"


async def test_built_in_api_is_hidden_and_its_resource_reserved(pocketid: PocketID) -> None:
    await needs(pocketid, 3, 0)
    assert await pocketid.list_apis() == ()
    with pytest.raises(Refused):
        await pocketid.create_api("Mine", f"{await pocketid.get_issuer()}/api")


async def test_key_has_only_its_scopes(pocketid: PocketID, http: Calls) -> None:
    await needs(pocketid, 3, 0)
    user = await pocketid.create_user({"username": "ann", "email": "ann@example.com", "isAdmin": True})
    created = await pocketid.create_api_key_for_user(user.id, "clients", tomorrow(), scopes=["clients:write"])
    own = PocketID(http, Server(pocketid.url, created.token))

    assert await pocketid.missing_write_scopes() == ()
    assert set(await own.missing_write_scopes()) == {"users:write", "groups:write", "apis:write"}
    with pytest.raises(Forbidden) as refused:
        await own.list_users()
    assert refused.value.scope == "users:read"

    with pytest.raises(Forbidden):
        await pocketid.create_api_key_for_user(user.id, "root", tomorrow(), scopes=["admin-access:write"])
    await pocketid.log_out()
