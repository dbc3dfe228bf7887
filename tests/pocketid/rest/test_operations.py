"""REST operations that need control of the fake. contract/test_operations.py has those that any server can run."""

import asyncio
from datetime import UTC, datetime, timedelta

import pytest
from tests.fakes.pocketid import COMPARED, Fake
from tests.fakes.pocketid.model import CLIENT_SETTINGS_OF_V3
from tests.pocketid.contract.clients import WHOLE

from moorage.core.secret import SecretText
from moorage.http.client import Calls
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import InvalidResponse, NotFound, Refused
from moorage.pocketid.rest.requests import Server
from moorage.pocketid.rest.version import dropped

OPERATIONS = {
    "get_current_version",
    "list_oidc_clients",
    "get_oidc_client",
    "create_oidc_client",
    "update_oidc_client",
    "delete_oidc_client",
    "refresh_oidc_client_metadata",
    "update_oidc_client_allowed_groups",
    "create_oidc_client_secret",
    "delete_oidc_client_secret",
    "get_oidc_client_scim_service_provider",
    "create_scim_service_provider",
    "update_scim_service_provider",
    "delete_scim_service_provider",
    "list_apis",
    "get_api",
    "create_api",
    "update_api",
    "delete_api",
    "update_api_permissions",
    "set_api_cimd_access",
    "list_api_client_grants",
    "list_api_holders",
    "set_api_client_grant",
    "remove_api_client_grant",
    "list_user_groups",
    "get_user_group",
    "create_user_group",
    "update_user_group",
    "delete_user_group",
    "update_user_group_users",
    "update_user_group_custom_claims",
    "list_users",
    "get_user",
    "create_user",
    "update_user",
    "delete_user",
    "update_user_custom_claims",
    "create_one_time_access_token",
    "create_api_key_for_user",
    "delete_api_key",
}


def test_every_operation_of_the_specification_is_a_method() -> None:
    assert {name for name in OPERATIONS if not callable(getattr(PocketID, name, None))} == set()


@pytest.mark.parametrize("version", ["2.14.0", "2.15.0", "2.17.0"])
@pytest.mark.case("PIDC1")
async def test_writing_back_what_was_read_changes_nothing(fake: Fake, pocketid: PocketID, version: str) -> None:
    fake.upgrade(version)
    group = await pocketid.create_user_group("devs", "Developers")
    await pocketid.create_oidc_client(WHOLE)
    await pocketid.update_oidc_client_allowed_groups("whole", [group.id])
    await pocketid.create_oidc_client_secret("whole")
    before = await pocketid.get_oidc_client("whole")
    await pocketid.update_oidc_client(before, {})
    after = await pocketid.get_oidc_client("whole")
    assert after == before
    assert after.group_ids == {group.id}


@pytest.mark.case("PIDC1")
@pytest.mark.pocketid(*COMPARED)
async def test_body_covers_every_writable_field(fake: Fake, pocketid: PocketID) -> None:
    fake.at_least("2.17.0")
    created = await pocketid.create_oidc_client(WHOLE)
    kept = {name for name in fake.store.clients["whole"].settings if name != "federatedIdentities"} | {"credentials"}
    added = set(CLIENT_SETTINGS_OF_V3) if fake.level >= (3, 0) else set()
    assert set(created.client.body()) == kept - {*CLIENT_SETTINGS_OF_V3, "description"} | {"notes"} | added
    assert created.client.body().keys() == WHOLE.keys() - {"id"} | added


async def test_unknown_fields_are_written_back_unchanged(pocketid: PocketID) -> None:
    created = (await pocketid.create_oidc_client({"name": "app"})).client
    created.raw["brandNew"] = {"deep": [1]}
    body = created.body()
    body["brandNew"]["deep"].append(2)
    assert (body["brandNew"], created.raw["brandNew"]) == ({"deep": [1, 2]}, {"deep": [1]})


@pytest.mark.case("PIDX16")
@pytest.mark.pocketid("2.14.0")
async def test_fields_dropped_by_an_older_server_are_listed(fake: Fake, pocketid: PocketID) -> None:
    old = (await pocketid.create_oidc_client(WHOLE)).client
    assert set(dropped(WHOLE, old.raw)) == {"backchannelLogoutURL", "credentials.federatedIdentities[1].publicKeys"}
    fake.at_least("2.17.0")
    new = await pocketid.update_oidc_client(old, WHOLE)
    assert dropped(WHOLE, new.raw) == ()


async def test_newer_server_creates_a_secret_with_the_client(fake: Fake, pocketid: PocketID) -> None:
    fake.at_least("2.17.0")
    created = await pocketid.create_oidc_client({"name": "app"})
    assert created.secret is not None
    assert fake.authenticates(created.client.id, created.secret.value.reveal())
    assert [item.id for item in created.client.secrets] == [created.secret.secret.id]
    assert created.secret.value.reveal() not in str(created.client.raw)


@pytest.mark.pocketid("2.14.0")
async def test_older_server_creates_no_secret_with_the_client(pocketid: PocketID) -> None:
    assert (await pocketid.create_oidc_client({"name": "app"})).secret is None


async def test_a_public_client_comes_without_a_secret(fake: Fake, pocketid: PocketID) -> None:
    fake.at_least("2.17.0")
    assert (await pocketid.create_oidc_client({"name": "app", "isPublic": True})).secret is None


async def test_ids_with_special_path_characters_work(fake: Fake, pocketid: PocketID) -> None:
    for id in ("..", "...", ".-", "A_b.c"):
        await pocketid.create_oidc_client({"id": id, "name": "x"})
        assert (await pocketid.get_oidc_client(id)).id == id
        await pocketid.delete_oidc_client(id)
    url = "https://app.example/client.json?a=b"
    fake.place_cimd_client(url, "doc", ["https://app.example/cb"])
    assert (await pocketid.get_oidc_client(url)).client_type == "cimd"
    await pocketid.delete_oidc_client(url)


async def test_an_id_cannot_climb_to_another_path(fake: Fake, pocketid: PocketID) -> None:
    await pocketid.get_current_version()
    fake.journal.clear()

    for id in ("../users", "a/b", "x?y=1", "x#y", "%2e%2e", "a b"):
        with pytest.raises((NotFound, InvalidResponse)):
            await pocketid.delete_oidc_client(id)
    assert {entry.route for entry in fake.journal} <= {"clients/{id}"}


async def test_failed_group_write_is_retried(fake: Fake, pocketid: PocketID) -> None:
    await pocketid.create_oidc_client({"id": "app", "name": "app"})
    fake.faults.add("status", method="UPDATE", path="*/allowed-user-groups")
    await pocketid.update_oidc_client_allowed_groups("app", [])
    assert pocketid.calls["update_oidc_client_allowed_groups"] == 2


async def test_secrets_are_generated_supplied_and_deleted(fake: Fake, pocketid: PocketID) -> None:
    await pocketid.create_oidc_client({"id": "app", "name": "app"})
    first = [item.id for item in (await pocketid.get_oidc_client("app")).secrets]
    created = await pocketid.create_oidc_client_secret("app")
    given = await pocketid.create_oidc_client_secret(
        "app", SecretText("supplied value 1"), datetime.now(UTC) + timedelta(days=1)
    )
    assert fake.authenticates("app", created.value.reveal())
    assert fake.authenticates("app", "supplied value 1")
    assert given.secret.prefix == "supp"
    assert given.secret.expires_at is not None
    await pocketid.delete_oidc_client_secret("app", created.secret.id)
    assert not fake.authenticates("app", created.value.reveal())
    held = (await pocketid.get_oidc_client("app")).secrets
    assert [item.id for item in held] == [*first, given.secret.id]
    with pytest.raises(NotFound):
        await pocketid.delete_oidc_client_secret("app", created.secret.id)


async def test_rejected_secret_is_not_in_the_error(pocketid: PocketID) -> None:
    await pocketid.create_oidc_client({"id": "app", "name": "app"})
    with pytest.raises(Refused) as refusal:
        await pocketid.create_oidc_client_secret("app", SecretText("tiny-secret"))
    assert [str(item) for item in refusal.value.fields] == ["secret (too_short)"]
    assert "tiny" not in str(refusal.value)


async def test_light_and_dark_logos_are_independent(fake: Fake, pocketid: PocketID) -> None:
    logos = {"logoUrl": "https://a.example/l.png", "darkLogoUrl": "https://a.example/d.png"}
    created = await pocketid.create_oidc_client({"id": "app", "name": "app"})
    client = await pocketid.update_oidc_client(created.client, logos)
    assert (client.has_logo, client.has_dark_logo) == (True, True)
    await pocketid.delete_oidc_client_logo("app", "light")
    client = await pocketid.get_oidc_client("app")
    assert (client.has_logo, client.has_dark_logo) == (False, True)
    with pytest.raises(NotFound):
        await pocketid.delete_oidc_client_logo("app", "light")


async def test_a_metadata_client_is_refreshed_and_others_are_not(fake: Fake, pocketid: PocketID) -> None:
    url = "https://app.example/client.json"
    fake.place_cimd_client(url, "old", [])
    fake.documents[url] = {"client_name": "new", "redirect_uris": ["https://app.example/cb"]}
    assert (await pocketid.refresh_oidc_client_metadata(url)).name == "new"
    with pytest.raises(Refused):
        await pocketid.refresh_oidc_client_metadata("standard")


async def test_requests_are_counted_by_operation_and_result(fake: Fake, pocketid: PocketID, http: Calls) -> None:
    events: list[tuple[str, str]] = []
    caller = PocketID(
        http, Server(pocketid.url, SecretText(fake.api_key)), lambda name, result, _s: events.append((name, result))
    )
    await caller.get_current_version()
    with pytest.raises(NotFound):
        await caller.get_oidc_client("nope")
    with pytest.raises(Refused):
        await caller.create_oidc_client({"name": "x" * 51})
    assert events == [
        ("get_current_version", "success"),
        ("get_oidc_client", "not_found"),
        ("create_oidc_client", "error"),
    ]
    assert dict(caller.calls) == {"get_current_version": 1, "get_oidc_client": 1, "create_oidc_client": 1}


async def test_server_date_is_recorded(fake: Fake, pocketid: PocketID) -> None:
    fake.clock.offset = 300
    await pocketid.get_current_version()
    assert pocketid.date is not None
    assert timedelta(seconds=290) < pocketid.date - datetime.now(UTC) < timedelta(seconds=310)


async def test_spurious_401_on_concurrent_first_use_is_retried(fake: Fake, pocketid: PocketID, http: Calls) -> None:
    fake.refuse_first = 3
    caller = [PocketID(http, Server(pocketid.url, SecretText(fake.api_key))) for _ in range(4)]
    versions = await asyncio.gather(*[item.get_current_version() for item in caller])
    assert {item.text for item in versions} == {fake.version}
