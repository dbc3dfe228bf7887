"""The PocketIDUser controller: creation, adoption, login links, API keys and deletion."""

import contextlib
import itertools
import json
from collections.abc import AsyncIterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from tests.crashpoints import Fence, every_crash_point, reconcile_until_stable
from tests.fakes.pocketid.model import STATIC_OWNER, digest

from moorage.core.meta import Key
from moorage.core.outcome import Done, Failed, Waiting
from moorage.kube.resources import SECRETS
from moorage.pocketid.user.controller import CONTROLLER
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import Event

from .harness import NAMESPACE, Harness, harness, ready_message, ready_status
from .users import KIND, NAME, add_user, create_ready, only_user


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    async with harness(tmp_path, CONTROLLER) as created:
        yield created


async def status(env: Harness) -> dict[str, Any]:
    """Status without conditions."""
    stored = await env.stored(KIND, NAME)
    assert stored is not None
    return {name: value for name, value in stored["status"].items() if name != "conditions"}


async def test_new_user_gets_a_login_link_only_in_its_secret(env: Harness) -> None:
    events: list[Event] = []
    await env.create(
        KIND, NAME, firstName={"value": "Ada"}, lastName={"value": "L."}, customClaims=[{"key": "a", "value": "b"}]
    )
    assert isinstance(await env.settle(NAME, events), Done)
    user, data = only_user(env), await env.secret_data("ada-user-data")
    assert {name: user.settings[name] for name in ("username", "email", "firstName", "displayName", "isAdmin")} == {
        "username": "ada",
        "email": "ada@placeholder.local",
        "firstName": "Ada",
        "displayName": "Ada L.",
        "isAdmin": False,
    }
    assert user.claims == [("a", "b")]
    assert data["userID"] == user.id
    assert data["oneTimeLoginURL"] == f"{env.url}/lc/{data['oneTimeLoginToken']}"
    assert env.fake.store.login_codes[digest(data["oneTimeLoginToken"])][0] == user.id
    stored = await env.stored(KIND, NAME)
    fields = json.dumps([stored, [event.message for event in events]])
    assert data["oneTimeLoginToken"] not in fields
    assert (await status(env))["oneTimeLoginExpiresAt"] == data["oneTimeLoginExpiresAt"]
    assert (await status(env))["userInfoSecretName"] == "ada-user-data"


async def test_second_reconcile_sends_no_request(env: Harness) -> None:
    await create_ready(env, apiKeys=[{"name": "ci-key"}])
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        await reconciler(Key(NAMESPACE, NAME))
        assert await env.steady_state_requests(reconciler, NAME) == []


async def test_expired_login_link_is_removed_and_not_renewed(env: Harness) -> None:
    await create_ready(env)
    async with env.context() as ctx:
        ctx.clock = lambda: datetime.now(UTC) + timedelta(minutes=61)
        assert await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, NAME)) == Done(after=120.0)
    assert not [name for name in await env.secret_data("ada-user-data") if name.startswith("oneTime")]
    assert "oneTimeLoginExpiresAt" not in await status(env)
    assert len(env.fake.store.login_codes) == 1


@pytest.mark.parametrize("by", ["username", "email"])
async def test_adopted_user_keeps_undeclared_fields_and_gets_no_link(env: Harness, by: str) -> None:
    existing = add_user(env, "ADA" if by == "username" else "lovelace", "ada@example.org", locale="de")
    spec: dict[str, Any] = {} if by == "username" else {"email": {"value": "Ada@example.org"}}
    events: list[Event] = []
    await env.create(KIND, NAME, **spec)
    await env.annotate(KIND, NAME, adopt_user="true")
    assert isinstance(await env.settle(NAME, events), Done)
    user = only_user(env)
    assert user.id == existing.id
    assert (user.settings["username"], user.settings["firstName"], user.settings["locale"]) == ("ada", "Theirs", "de")
    assert user.settings["emailVerified"] is True
    assert "UserAdopted" in [event.reason for event in events]
    assert env.fake.store.login_codes == {}
    assert "oneTimeLoginToken" not in await env.secret_data("ada-user-data")


@pytest.mark.case("PIDX3")
async def test_user_with_a_lost_create_response_still_gets_a_link(env: Harness) -> None:
    env.fake.faults.add("drop_after", method="POST", path="users")
    await env.create(KIND, NAME)
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        assert isinstance(await reconciler(Key(NAMESPACE, NAME)), Failed)
        assert isinstance(await reconciler(Key(NAMESPACE, NAME)), Done)
    assert (await status(env))["userID"] == only_user(env).id
    assert "oneTimeLoginToken" in await env.secret_data("ada-user-data")


async def test_values_follow_their_secrets(env: Harness) -> None:
    await env.set_secret("who", username="countess", mail="c@example.org\n", firstName="Augusta")
    source = {"valueFrom": {"secretKeyRef": {"name": "who", "key": "address"}}}
    await env.create(KIND, NAME, userInfoSecretRef={"name": "who"}, email=source)
    text = "spec.email: key address of Secret who is missing, empty or not UTF-8 text"
    assert await env.settle(NAME) == Waiting("ValueNotFound", text, after=120.0)
    await env.edit(KIND, NAME, email={"valueFrom": {"secretKeyRef": {"name": "who", "key": "mail"}}})
    assert isinstance(await env.settle(NAME), Done)
    user = only_user(env)
    assert [user.settings[name] for name in ("username", "email", "firstName")] == [
        "countess",
        "c@example.org",
        "Augusta",
    ]
    await env.set_secret("who", firstName="Ada")
    await env.settle(NAME)
    assert user.settings["firstName"] == "Ada"


async def test_manual_edits_are_reverted_except_for_undeclared_fields(env: Harness) -> None:
    user = await create_ready(env, firstName={"value": "Ada"}, customClaims=[{"key": "a", "value": "b"}])
    user.settings |= {"isAdmin": True, "firstName": "X", "locale": "fr", "emailVerified": True}
    user.claims = []
    assert isinstance(await env.settle(NAME), Done)
    assert [user.settings[name] for name in ("isAdmin", "firstName", "locale", "emailVerified")] == [
        False,
        "Ada",
        "fr",
        True,
    ]
    assert user.claims == [("a", "b")]


async def test_declared_id_disables_adoption_by_name(env: Harness) -> None:
    add_user(env, "ada", "x@example.org")
    await env.create(KIND, NAME, userID="11111111-1111-4111-8111-111111111111")
    outcome = await env.settle(NAME)
    assert isinstance(outcome, Waiting)
    assert (outcome.reason, outcome.after) == ("APIClientError", 300.0)
    assert ready_message(await env.stored(KIND, NAME)) == outcome.message
    assert only_user(env).settings["firstName"] == "Theirs"


async def test_static_api_key_user_is_never_adopted(env: Harness) -> None:
    await env.create(KIND, NAME, userID=STATIC_OWNER)
    await env.settle(NAME)
    assert ready_status(await env.stored(KIND, NAME)) == "False/ReconcileError"
    assert env.fake.journal.writes() == []


async def test_only_claims_are_written_to_an_ldap_user(env: Harness) -> None:
    existing = add_user(env, "ada", "ada@example.org")
    env.fake.config["ldapEnabled"] = "true"
    existing.ldap_id = "uid=ada"
    await env.create(
        KIND, NAME, userID=existing.id, firstName={"value": "Ours"}, customClaims=[{"key": "a", "value": "b"}]
    )
    outcome = await env.settle(NAME)
    assert isinstance(outcome, Waiting)
    assert outcome.reason == "ManagedByDirectory"
    assert "firstName" in outcome.message
    assert existing.claims == [("a", "b")]
    assert [entry.target for entry in env.fake.journal.writes()] == [f"custom-claims/user/{existing.id}"]


async def test_locale_is_written_to_an_ldap_user(env: Harness) -> None:
    env.fake.config["ldapEnabled"] = "true"
    existing = add_user(env, "ada", "ada@example.org")
    existing.ldap_id = "uid=ada"

    await env.create(KIND, NAME, userID=existing.id, locale="sv")

    assert isinstance(await env.settle(NAME), Done)
    assert existing.settings["locale"] == "sv"


async def test_former_ldap_user_can_be_disabled(env: Harness) -> None:
    existing = add_user(env, "ada", "ada@example.org")
    existing.ldap_id = "uid=ada"

    await env.create(KIND, NAME, userID=existing.id, disabled=True)

    assert isinstance(await env.settle(NAME), Done)
    assert existing.settings["disabled"]


async def test_adoption_does_not_demote_a_former_ldap_administrator(env: Harness) -> None:
    existing = add_user(env, "ada", "ada@example.org")
    existing.ldap_id = "uid=ada"
    existing.settings["isAdmin"] = True

    await env.create(KIND, NAME, userID=existing.id)

    assert (await env.settle(NAME)).reason == "AdoptionBlocked"
    assert existing.settings["isAdmin"]


async def test_api_keys_are_created_replaced_and_revoked(env: Harness) -> None:
    end = (datetime.now(UTC) + timedelta(days=90)).strftime("%Y-%m-%dT%H:%M:%SZ")
    both = [
        {"name": "ci-key", "expiresAt": end},
        {"name": "cron", "secretRef": {"name": "shared", "key": "cron-token"}},
    ]
    user = await create_ready(env, apiKeys=both)
    first = (await env.secret_data("ada-ci-key-key"))["token"]
    cron = (await env.secret_data("shared"))["cron-token"]
    held = {key.digest: key for key in env.fake.store.keys.values()}
    assert {held[digest(first)].owner, held[digest(cron)].owner} == {user.id}
    assert [item["name"] for item in (await status(env))["apiKeys"]] == ["ci-key", "cron"]
    assert first not in json.dumps(await env.stored(KIND, NAME))
    later = (datetime.now(UTC) + timedelta(days=91)).strftime("%Y-%m-%dT%H:%M:%SZ")
    await env.edit(KIND, NAME, apiKeys=[{"name": "ci-key", "expiresAt": later}, both[1]])
    assert isinstance(await env.settle(NAME), Done)
    second = (await env.secret_data("ada-ci-key-key"))["token"]
    assert second != first
    assert {key.digest for key in env.fake.store.keys.values()} == {digest(second), digest(cron)}
    await env.edit(KIND, NAME, apiKeys=None)
    assert isinstance(await env.settle(NAME), Done)
    assert env.fake.store.keys == {}
    names = {item["metadata"]["name"] for item in (await env.client.list(SECRETS, NAMESPACE)).items}
    assert names == {"api-key", "ada-user-data"}


async def test_key_is_recreated_if_its_secret_is_deleted(env: Harness) -> None:
    """A token cannot be read back from Pocket-ID."""
    await create_ready(env, apiKeys=[{"name": "ci-key"}])
    await env.client.delete(SECRETS, Key(NAMESPACE, "ada-ci-key-key"))
    await env.settle(NAME)
    token = (await env.secret_data("ada-ci-key-key"))["token"]
    assert digest(token) in {key.digest for key in env.fake.store.keys.values()}


@pytest.mark.parametrize("name", ["ada-user-data", "ada-ci-key-key"])
async def test_foreign_secret_is_not_overwritten(env: Harness, name: str) -> None:
    await env.set_secret(name, theirs="x")
    await env.create(KIND, NAME, apiKeys=[{"name": "ci-key"}])
    await env.settle(NAME)
    assert ready_status(await env.stored(KIND, NAME)) == "False/ForeignSecret"
    assert await env.secret_data(name) == {"theirs": "x"}
    assert env.fake.journal.writes() == []


async def test_user_deleted_in_pocketid_is_recreated_with_new_keys(env: Harness) -> None:
    user = await create_ready(env, apiKeys=[{"name": "ci-key"}])
    before = (await env.secret_data("ada-ci-key-key"))["token"]
    env.fake.store.delete_user(user.id)
    assert isinstance(await env.settle(NAME), Done)
    after = (await env.secret_data("ada-ci-key-key"))["token"]
    assert after != before
    assert [key.digest for key in env.fake.store.keys.values()] == [digest(after)]


@pytest.mark.parametrize(("annotation", "stays"), [("", True), ("false", True), ("true", False)])
async def test_deletion_revokes_keys_and_keeps_the_user_unless_annotated(
    env: Harness, annotation: str, stays: bool
) -> None:
    user = await create_ready(env, apiKeys=[{"name": "ci-key"}])
    if annotation:
        await env.annotate(KIND, NAME, delete_from_pocket_id=annotation)
    await env.delete(KIND, NAME)
    await env.settle(NAME)
    assert await env.stored(KIND, NAME) is None
    assert (user.id in env.fake.store.users) is stays
    assert env.fake.store.keys == {}


@pytest.mark.case("PIDF3", "PIDF4")
@pytest.mark.parametrize("gone", ["instance", "user"])
async def test_deletion_finishes_if_the_instance_or_user_is_gone(env: Harness, gone: str) -> None:
    user = await create_ready(env, deletionPolicy="Delete")
    if gone == "user":
        env.fake.store.delete_user(user.id)
    else:
        await env.delete("Instance", "main")
    await env.delete(KIND, NAME)
    await env.settle(NAME)
    assert await env.stored(KIND, NAME) is None


@pytest.mark.slow
async def test_recovers_from_every_crash_point(tmp_path: Path) -> None:
    counter = itertools.count()

    @contextlib.asynccontextmanager
    async def fresh() -> AsyncIterator[Harness]:
        async with harness(tmp_path / str(next(counter)), CONTROLLER) as created:
            await created.create(KIND, NAME, customClaims=[{"key": "a", "value": "b"}], apiKeys=[{"name": "ci-key"}])
            yield created

    async def drive(env: Harness, fence: Fence) -> None:
        async with env.context(fence) as ctx:
            await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, NAME))

    async def state(env: Harness) -> Any:
        user, data = only_user(env), await env.secret_data("ada-user-data")
        token = (await env.secret_data("ada-ci-key-key"))["token"]
        works = [digest(token)] == [key.digest for key in env.fake.store.keys.values()]
        enters = env.fake.store.login_codes[digest(data["oneTimeLoginToken"])][0] == user.id
        return (
            user.settings["username"],
            user.claims,
            works,
            enters,
            sorted(data),
            ready_status(await env.stored(KIND, NAME)),
        )

    assert await every_crash_point(fresh, drive, state) > 6
