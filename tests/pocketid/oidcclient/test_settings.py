"""Client settings: declared fields, callback URLs and features that need a newer server."""

from datetime import UTC, datetime, timedelta

import pytest
from tests.crashpoints import reconcile_until_stable
from tests.fakes.pocketid import COMPARED

from moorage.core.meta import JsonObject, Key
from moorage.core.outcome import Waiting
from moorage.pocketid.instance.controller import CONTROLLER as INSTANCE_CONTROLLER
from moorage.pocketid.lifecycle.client_factory import ServerCache
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.pocketid.rest.version import Feature, Version
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND

from .harness import CALLBACK, INSTANCE_KEY, KEY, NAMESPACE, Harness, sync_cache


@pytest.mark.case("PIDC1")
@pytest.mark.pocketid(*COMPARED)
async def test_every_declared_field_is_written(env: Harness) -> None:
    await env.create(
        name="Wiki",
        description="pages",
        logoutCallbackUrls=["https://wiki.example.org/out"],
        launchUrl="https://wiki.example.org",
        pkceEnabled=True,
        requiresReauthentication=True,
        requiresPushedAuthorizationRequests=True,
        skipConsent=True,
        accessTokenDurationMinutes=5,
        refreshTokenDurationMinutes=6,
        federatedIdentities=[
            {"issuer": "https://ci.example.org", "subject": "job", "audience": "wiki", "replayProtection": True}
        ],
    )
    await env.settle()
    found = dict(env.server_client().settings)
    identity = found.pop("federatedIdentities")[0]
    assert found == {
        "name": "Wiki",
        "description": "pages",
        "callbackURLs": [CALLBACK],
        "logoutCallbackURLs": ["https://wiki.example.org/out"],
        "isPublic": False,
        "pkceEnabled": True,
        "requiresReauthentication": True,
        "requiresPushedAuthorizationRequests": True,
        "skipConsent": True,
        "launchURL": "https://wiki.example.org",
        "isGroupRestricted": False,
        "accessTokenDurationMinutes": 5,
        "refreshTokenDurationMinutes": 6,
        "backchannelLogoutURL": "",
        "disabled": False,
        "deviceCodeEnabled": True,
        "tokenSigningAlg": "",
        "claimMappingPolicyId": "",
    }
    assert (identity["issuer"], identity["subject"], identity["replayProtection"]) == (
        "https://ci.example.org",
        "job",
        True,
    )
    env.fake.journal.clear()
    await env.settle()
    assert env.server_writes() == []


async def test_manual_edit_is_reverted_and_undeclared_callbacks_are_kept(env: Harness) -> None:
    await env.create(callbackUrls=None)
    await env.settle()
    env.server_client().settings |= {"skipConsent": True, "callbackURLs": ["https://ui.example.org/cb"]}
    env.fake.journal.clear()
    await env.settle()
    assert env.server_writes() == [f"UPDATE clients/{env.server_client().id}"]
    assert env.server_client().settings["skipConsent"] is False
    assert env.server_client().settings["callbackURLs"] == ["https://ui.example.org/cb"]
    assert (await env.status())["callbackUrls"] == ["https://ui.example.org/cb"]


@pytest.mark.case("PIDC3", "B73")
async def test_empty_callback_list_clears_and_an_absent_one_keeps(env: Harness) -> None:
    await env.create()
    await env.settle()
    await env.edit(callbackUrls=None)
    await env.settle()
    assert env.server_client().settings["callbackURLs"] == [CALLBACK]
    assert "callback_urls" not in await env.credentials()
    await env.edit(callbackUrls=[])
    await env.settle()
    assert env.server_client().settings["callbackURLs"] == []


@pytest.mark.case("PIDC4")
async def test_the_order_of_callbacks_counts(env: Harness) -> None:
    urls = ["https://a.example.org", "https://b.example.org"]
    await env.create(callbackUrls=urls)
    await env.settle()
    await env.edit(callbackUrls=urls[::-1])
    await env.settle()
    assert env.server_client().settings["callbackURLs"] == urls[::-1]


@pytest.mark.case("PIDX8")
async def test_a_public_client_without_pkce_does_not_drift(env: Harness) -> None:
    """The server always enables PKCE for public clients."""
    await env.create(isPublic=True)
    await env.settle()
    assert "client_secret" not in await env.credentials()
    env.fake.journal.clear()
    await env.settle()
    assert env.server_writes() == []
    assert (await env.ready_status())[0] == "True/Reconciled"


@pytest.mark.case("PIDC12")
async def test_ready_requires_a_successful_readback(env: Harness) -> None:
    await env.create()
    await env.settle()
    await env.edit(description="new")
    env.fake.faults.add("status", method="GET", path=f"clients/{env.server_client().id}", skip=1)
    await env.reconcile_once()
    assert (await env.ready_status())[0] == "False/GetError"
    assert env.server_client().settings["description"] == "new"
    env.fake.journal.clear()
    await env.settle()
    assert (await env.ready_status())[0] == "True/Reconciled"
    assert env.server_writes() == []


@pytest.mark.case("PIDX16")
@pytest.mark.pocketid("2.14.0")
async def test_unsupported_field_is_reported_and_sent_after_an_upgrade(env: Harness) -> None:
    await env.create(backchannelLogoutUrl="https://wiki.example.org/logout")
    await env.settle()
    ready, message = await env.ready_status()
    assert ready == "False/UnsupportedVersion"
    assert "2.17" in message
    await env.verified_secret()
    env.fake.upgrade("2.17.0")
    await env.reconcile_instance()
    await env.settle()
    assert (await env.ready_status())[0] == "True/Reconciled"
    assert env.server_client().settings["backchannelLogoutURL"] == "https://wiki.example.org/logout"


@pytest.mark.parametrize(("says", "hours"), [("unknown", 0), ("2.17.0", 1)])
@pytest.mark.case("PIDX16")
@pytest.mark.pocketid("2.14.0")
async def test_unsupported_feature_is_retried_after_an_upgrade_or_an_hour(env: Harness, says: str, hours: int) -> None:
    env.fake.upgrade(says, (2, 14))
    await env.reconcile_instance()
    await env.create(backchannelLogoutUrl="https://wiki.example.org/logout")
    async with env.context() as ctx:
        await reconcile_until_stable(CONTROLLER, ctx, KEY)
        assert (await env.ready_status())[0] == "False/UnsupportedVersion"
        env.fake.upgrade("2.17.0")
        await reconcile_until_stable(INSTANCE_CONTROLLER, ctx, INSTANCE_KEY)
        env.advance(hours=hours)
        await reconcile_until_stable(CONTROLLER, ctx, KEY)
    assert (await env.ready_status())[0] == "True/Reconciled"
    assert env.server_client().settings["backchannelLogoutURL"] == "https://wiki.example.org/logout"


@pytest.mark.pocketid("2.14.0")
async def test_unknown_version_detects_features_by_readback(env: Harness) -> None:
    env.fake.upgrade("unknown", (2, 14))
    await env.reconcile_instance()
    await env.create(backchannelLogoutUrl="https://wiki.example.org/logout")
    await env.settle()
    assert (await env.ready_status())[0] == "False/UnsupportedVersion"
    assert len(env.server_writes()) < 5


@pytest.mark.case("PIDC8", "PIDX15")
async def test_a_rate_limit_is_waited_for(env: Harness) -> None:
    env.fake.faults.add("rate_limit", path="clients", times=-1, retry_after="17")
    await env.create()
    outcome = await env.settle()
    assert isinstance(outcome, Waiting)
    assert outcome.after is not None
    assert 10 < outcome.after <= 17


@pytest.mark.case("PIDX13")
async def test_a_rotated_api_key_is_used_at_once(env: Harness) -> None:
    await env.create()
    await env.settle()
    env.fake.api_key = "another-static-api-key-0123456789"
    await env.settle()
    assert (await env.ready_status())[0] == "False/GetError"
    await env.set_secret("pocketid-key", token=env.fake.api_key)
    await env.settle()
    assert (await env.ready_status())[0] == "True/Reconciled"


def keyed(kid: str) -> JsonObject:
    """Build a federated identity with one public key."""
    key = {"kty": "OKP", "crv": "Ed25519", "kid": kid, "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}
    return {"issuer": "https://ci.example.org", "subject": kid, "publicKeys": [{"value": key}]}


@pytest.mark.case("PIDX16")
@pytest.mark.pocketid("2.14.0")
async def test_existing_public_key_is_kept_while_the_feature_seems_unsupported(env: Harness) -> None:
    """During a rolling upgrade, an old replica ignores the public keys of another client."""
    env.fake.upgrade("2.17.0")
    await env.reconcile_instance()
    await env.create(federatedIdentities=[keyed("mine")])
    await env.settle()
    id = env.server_client().id
    await env.create("other", federatedIdentities=[keyed("others")])
    async with env.context() as ctx:
        env.fake.upgrade("2.14.0")
        await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, "other"))
        env.fake.upgrade("2.17.0")
        began = env.now()
        await env.edit(description="written meanwhile")
        await sync_cache(env, ctx)
        await reconcile_until_stable(CONTROLLER, ctx, KEY)
        assert (await env.ready_status())[0] == "True/Reconciled"
        assert [item["publicKeys"][0]["kid"] for item in identities(env, id)] == ["mine"]
        await env.edit(federatedIdentities=[keyed("mine"), keyed("second")])
        await sync_cache(env, ctx)
        await reconcile_until_stable(CONTROLLER, ctx, KEY)
        ready, message = await env.ready_status()
        assert ready == "False/UnsupportedVersion"
        assert "the server reports version 2.17.0 but ignored the field at " in message
        assert f"retrying at {began + timedelta(hours=1):%H:}" in message or began.minute == 59
        assert [item["subject"] for item in identities(env, id)] == ["mine"]
        env.advance(hours=1)
        for key in (KEY, Key(NAMESPACE, "other")):
            await reconcile_until_stable(CONTROLLER, ctx, key)
            assert (await env.ready_status(key.name))[0] == "True/Reconciled"
    assert [item["subject"] for item in identities(env, id)] == ["mine", "second"]


def identities(env: Harness, id: str) -> list[JsonObject]:
    """Return the client's federated identities in Pocket-ID."""
    found: list[JsonObject] = env.server_client(id).settings["federatedIdentities"]
    return found


@pytest.mark.pocketid("2.14.0")
async def test_instance_with_a_rejected_key_does_not_reset_unsupported_features(env: Harness) -> None:
    env.fake.upgrade("2.17.0", (2, 14))
    await env.reconcile_instance()
    await env.create(backchannelLogoutUrl="https://wiki.example.org/logout")
    await env.set_secret("wrong", token="no-key-of-that-server-0123456789")
    await env.create_instance(
        "stranger", external={"url": env.url, "apiKeySecretRef": {"name": "wrong", "key": "token"}}
    )
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"metadata": {"labels": {"at": "ours"}}})
    await env.client.patch(INSTANCE.resource, Key(NAMESPACE, "stranger"), {"metadata": {"labels": {"at": "theirs"}}})
    await env.reconcile_instance(Key(NAMESPACE, "stranger"))
    await env.edit(instanceSelector={"matchLabels": {"at": "ours"}})
    await env.create("theirs", name="Theirs", instanceSelector={"matchLabels": {"at": "theirs"}})
    async with env.context() as ctx:
        await reconcile_until_stable(CONTROLLER, ctx, KEY)
        env.fake.journal.clear()
        for key in (Key(NAMESPACE, "theirs"), KEY):
            await reconcile_until_stable(CONTROLLER, ctx, key)
    assert env.server_writes() == []
    assert (await env.ready_status())[0] == "False/UnsupportedVersion"
    await env.client.delete(KIND.resource, Key(NAMESPACE, "theirs"))
    await env.settle(Key(NAMESPACE, "theirs"))


def test_unsupported_features_are_kept_while_the_version_is_unknown() -> None:
    lists, now = ServerCache(), datetime.now(UTC)
    version = Version.of("2.17.0")
    assert lists.unsupported_features(version, now) == {}
    lists.unsupported[Feature.PUBLIC_KEYS] = now
    assert (
        lists.unsupported_features(None, now) == lists.unsupported_features(version, now) == {Feature.PUBLIC_KEYS: now}
    )
    assert lists.unsupported_features(Version.of("2.17.1"), now) == {}
