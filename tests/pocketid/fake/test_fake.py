"""Features of the fake Pocket-ID that the recordings do not cover: newer versions, faults, logging and logins."""

import asyncio
import os
import sys
from collections.abc import AsyncIterator
from typing import Any

import aiohttp
import pytest
from tests.fakes.idp.keys import SigningKey
from tests.fakes.pocketid import API_KEY, Fake, running, serving
from tests.fakes.pocketid.probes import authorize, code_flow, log_in, machine_token

from moorage.core.secret import SecretText
from moorage.http.client import Calls
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import LogoRefused, Refused, ServerFailed, Unauthorized, Unreachable
from moorage.pocketid.rest.models import Access, Permission
from moorage.pocketid.rest.requests import Server

CALLBACK = "https://app.example/cb"
PRIVATE = {"kty": "OKP", "crv": "Ed25519", "x": "AAAA", "d": "BBBB", "kid": "k"}


@pytest.fixture
def fake() -> Fake:
    fake = Fake()
    fake.at_least("2.17.0")
    return fake


@pytest.fixture
async def http() -> AsyncIterator[aiohttp.ClientSession]:
    async with aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()) as found:
        yield found


@pytest.fixture
async def pocketid(fake: Fake) -> AsyncIterator[PocketID]:
    async with serving(fake) as url, Calls() as calls:
        yield PocketID(calls, Server(url, SecretText(fake.api_key)))


async def _app(pocketid: PocketID, **write: Any) -> str:
    created = await pocketid.create_oidc_client({"id": "app", "name": "app", "callbackURLs": [CALLBACK], **write})
    return created.secret.value.reveal() if created.secret else ""


async def test_a_secret_authenticates_until_it_is_deleted(pocketid: PocketID, http: aiohttp.ClientSession) -> None:
    first = await _app(pocketid)
    second = await pocketid.create_oidc_client_secret("app", SecretText("odd %+:&= secret"))
    for value in (first, "odd %+:&= secret"):
        assert (await machine_token(http, pocketid.url, "app", value)).granted
    await pocketid.delete_oidc_client_secret("app", second.secret.id)
    assert (await machine_token(http, pocketid.url, "app", first)).granted
    assert (await machine_token(http, pocketid.url, "app", "odd %+:&= secret")).status == 401


async def test_a_user_gets_tokens_with_the_secret_and_pkce(pocketid: PocketID, http: aiohttp.ClientSession) -> None:
    secret = await _app(pocketid)
    user = await pocketid.create_user({"username": "ann", "email": "ann@example.com", "firstName": "Ann"})
    browser = await log_in(http, pocketid.url, API_KEY, user.id)
    assert (await code_flow(browser, "app", secret, CALLBACK)).granted
    assert (await code_flow(browser, "app", "not-the-secret", CALLBACK)).status == 401
    await pocketid.update_oidc_client(await pocketid.get_oidc_client("app"), {"isPublic": True})
    assert (await code_flow(browser, "app", "", CALLBACK)).granted
    assert "error" in (await code_flow(browser, "app", "", CALLBACK, pkce=False)).body


async def test_restricted_client_admits_only_group_members(pocketid: PocketID, http: aiohttp.ClientSession) -> None:
    secret = await _app(pocketid, isGroupRestricted=True)
    user = await pocketid.create_user({"username": "ann", "email": "ann@example.com"})
    browser = await log_in(http, pocketid.url, API_KEY, user.id)
    assert "refused" in await authorize(browser, "app", CALLBACK)
    group = await pocketid.create_user_group("devs", "Developers")
    await pocketid.update_user_group_users(group.id, [user.id])
    await pocketid.update_oidc_client_allowed_groups("app", [group.id])
    assert (await code_flow(browser, "app", secret, CALLBACK)).granted


async def test_machine_token_has_the_granted_permissions(pocketid: PocketID, http: aiohttp.ClientSession) -> None:
    secret = await _app(pocketid)
    api = await pocketid.create_api("Orders", "https://orders.example")
    api = await pocketid.update_api_permissions(api.id, [Permission("read", "Read")])
    refused = await machine_token(http, pocketid.url, "app", secret, resource=api.resource)
    assert (refused.status, refused.body["error"]) == (403, "access_denied")
    await pocketid.set_api_client_grant(
        api.id, "app", Access(client_permissions=frozenset(api.permission_ids().values()))
    )
    assert (await machine_token(http, pocketid.url, "app", secret, resource=api.resource)).body["scope"] == "read"


@pytest.mark.pocketid("2.17.0")
async def test_newer_versions_store_public_keys_and_reject_private_ones(fake: Fake, pocketid: PocketID) -> None:
    key = SigningKey().jwk
    identity: dict[str, Any] = {"issuer": "https://i.example", "publicKeys": [{**key, "x5c": ["dropped"]}]}
    await _app(pocketid, credentials={"federatedIdentities": [identity]})
    assert (await pocketid.get_oidc_client("app")).federated_identities[0]["publicKeys"] == [key]
    for wrong in ([PRIVATE], [{"kty": "oct", "k": "AAAA", "kid": "k"}], ["text"], "text", [{**key, "kid": ""}]):
        with pytest.raises(Refused):
            await pocketid.create_oidc_client(
                {
                    "name": "x",
                    "credentials": {"federatedIdentities": [{"issuer": "https://i.example", "publicKeys": wrong}]},
                }
            )
    both = {"issuer": "https://i.example", "jwks": "https://i.example/jwks", "publicKeys": [key]}
    with pytest.raises(Refused):
        await pocketid.create_oidc_client({"name": "x", "credentials": {"federatedIdentities": [both]}})
    fake.upgrade("2.14.0")
    assert "publicKeys" not in (await pocketid.get_oidc_client("app")).federated_identities[0]


@pytest.mark.case("PIDX16")
@pytest.mark.pocketid("2.14.0")
async def test_upgrade_exposes_newer_fields(fake: Fake, pocketid: PocketID) -> None:
    fake.upgrade("2.14.0")
    await _app(pocketid)
    assert "backchannelLogoutURL" not in (await pocketid.get_oidc_client("app")).raw
    fake.upgrade("2.17.0")
    assert (await pocketid.get_oidc_client("app")).raw["backchannelLogoutURL"] == ""
    assert (await pocketid.get_current_version()).text == "2.17.0"


async def test_forced_prefixes_apply_to_generated_secrets(fake: Fake, pocketid: PocketID) -> None:
    fake.forced_prefixes.extend(["same", "same", "othr"])
    await _app(pocketid)
    created = [await pocketid.create_oidc_client_secret("app") for _ in range(2)]
    assert [item.secret.prefix[-4:] for item in created] == ["same", "othr"]


async def test_drop_after_commits_the_write(fake: Fake, pocketid: PocketID) -> None:
    fake.faults.add("drop_after", method="POST", path="clients")
    with pytest.raises(Unreachable):
        await _app(pocketid)
    assert [item.id for item in await pocketid.list_oidc_clients()] == ["app"]


async def test_faults_honour_skip_times_and_commit(fake: Fake, pocketid: PocketID) -> None:
    fake.faults.add("status", method="GET", path="user-groups", skip=1, times=2, status=503)
    assert await pocketid.list_user_groups() == ()
    for _ in range(2):
        with pytest.raises(ServerFailed):
            await pocketid.list_user_groups()
    assert await pocketid.list_user_groups() == ()
    committed = fake.faults.add("status", method="POST", commit=True)
    with pytest.raises(ServerFailed):
        await pocketid.create_user_group("devs", "Developers")
    assert (len(await pocketid.list_user_groups()), committed.fired) == (1, 1)


async def test_held_request_waits_for_release(fake: Fake, pocketid: PocketID) -> None:
    held = fake.faults.add("hold", method="POST")
    task = asyncio.create_task(pocketid.create_user_group("devs", "Developers"))
    await held.reached.wait()
    assert await pocketid.list_user_groups() == ()
    held.release()
    assert (await task).name == "devs"


async def test_journal_identifies_writes_and_stores_no_body(
    fake: Fake, pocketid: PocketID, http: aiohttp.ClientSession
) -> None:
    secret = await _app(pocketid)
    await pocketid.list_oidc_clients()
    await machine_token(http, pocketid.url, "app", secret)
    assert [(entry.method, entry.route, entry.status) for entry in fake.journal.writes()] == [("POST", "clients", 201)]
    assert secret not in repr(list(fake.journal))


async def test_logo_failures_are_configurable_and_keep_the_write(fake: Fake, pocketid: PocketID) -> None:
    fake.logos |= {
        "https://a.example/gone.png": "missing",
        "https://a.example/text.png": "type",
        "https://a.example/in.png": "private",
    }
    await _app(pocketid)
    client = await pocketid.get_oidc_client("app")
    for url in fake.logos:
        with pytest.raises(LogoRefused):
            await pocketid.update_oidc_client(client, {"name": "written all the same", "logoUrl": url})
    client = await pocketid.get_oidc_client("app")
    assert (client.name, client.has_logo) == ("written all the same", False)
    assert fake.downloads == list(fake.logos)


async def test_metadata_client_is_created_on_first_authorization(
    fake: Fake, pocketid: PocketID, http: aiohttp.ClientSession
) -> None:
    url = "https://app.example/client.json"
    fake.documents[url] = {"client_name": "From its document", "redirect_uris": [CALLBACK]}
    user = await pocketid.create_user({"username": "ann", "email": "ann@example.com"})
    browser = await log_in(http, pocketid.url, API_KEY, user.id)
    assert "refused" in await authorize(browser, url, CALLBACK)
    fake.config["cimdUrlAllowlist"] = '["https://app.example/"]'
    assert (await code_flow(browser, url, "", CALLBACK)).granted
    assert (await pocketid.get_oidc_client(url)).name == "From its document"


async def test_a_rotated_key_is_refused_at_once(fake: Fake, pocketid: PocketID) -> None:
    await pocketid.get_current_version()
    fake.api_key = "rotated-key-0123456789"
    with pytest.raises(Unauthorized):
        await pocketid.get_current_version()


def test_fake_runs_in_a_thread() -> None:
    async def ask(url: str) -> str:
        async with Calls() as http:
            return (await PocketID(http, Server(url, SecretText(API_KEY))).get_current_version()).text

    with running(Fake("2.15.0")) as url:
        assert asyncio.run(ask(url)) == "2.15.0"


@pytest.mark.slow
async def test_fake_runs_as_a_process_with_a_control_api(http: aiohttp.ClientSession) -> None:
    options = ("-m", "tests.fakes.pocketid", "--port", "0", "--version", "2.15.0")
    env = os.environ | {"FAKE_POCKETID_API_KEY": "key-0123456789abcdef"}
    program = await asyncio.create_subprocess_exec(sys.executable, *options, stdout=asyncio.subprocess.PIPE, env=env)
    try:
        assert program.stdout is not None
        url = (await program.stdout.readline()).decode().strip()
        calls = Calls()
        pocketid = PocketID(calls, Server(url, SecretText("key-0123456789abcdef")))
        await pocketid.create_oidc_client({"id": "app", "name": "app"})
        await http.post(f"{url}/_fake/faults", json={"kind": "status", "status": 503, "path": "/api/oidc/*"})
        with pytest.raises(ServerFailed):
            await pocketid.get_oidc_client("app")
        await http.post(f"{url}/_fake/server", json={"version": "2.17.0", "clock_offset": 60})
        assert (await pocketid.get_current_version()).text == "2.17.0"
        async with http.get(f"{url}/_fake/journal") as answer:
            entries = (await answer.json())["entries"]
        requests = [(entry["method"], entry["status"]) for entry in entries]
        assert requests == [("GET", 200), ("POST", 201), ("GET", 503), ("GET", 200)]
        await calls.close()
    finally:
        program.terminate()
        assert await program.wait() == 0
