"""`moorage pocketid export` and `orphans` against a populated server."""

import base64
import json
import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from tests.cli.pocketid_harness import (
    DOCUMENT,
    NAMESPACE,
    NAMESPACE_OBJECT,
    SCIM_TOKEN,
    SECRETS,
    WIKI_SECRET,
    Harness,
    documents,
    machine,
    populate,
)
from tests.fakes.pocketid import API_KEY, LATEST, Fake, running

from moorage.core.meta import JsonObject

pytestmark = pytest.mark.slow

LOGO = "https://icons.example.org/{{name}}.png"


@contextmanager
def populated_server(folder: Path, kubeconfig: Path, *version: str) -> Iterator[Harness]:
    fake = Fake(*version, config={"autoCreateOidcClientSecret": "false"})
    with running(fake) as url:
        populate(fake, url)
        yield Harness(fake, url, kubeconfig, folder)


@pytest.fixture
def env(tmp_path: Path) -> Iterator[Harness]:
    """A populated server, and an operator that would give every client a default logo."""
    up = machine(tmp_path, {"RESYNC_INTERVAL": "2s", "DEFAULT_LOGO_URL": LOGO})
    with up as kubeconfig, populated_server(tmp_path, kubeconfig) as found:
        yield found


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Harness]:
    """A populated server without an operator."""
    folder = tmp_path_factory.mktemp("server")
    with populated_server(folder, folder / "no-kubeconfig") as found:
        yield found


def specs_by_name(items: list[JsonObject], kind: str) -> dict[str, JsonObject]:
    return {item["metadata"]["name"]: item["spec"] for item in items if item["kind"] == kind}


def test_applying_an_export_adopts_everything_without_writing_to_the_server(env: Harness) -> None:
    done = env.moorage("pocketid", "export", "--url", env.url, "--api-key-file", env.key_file, "-n", NAMESPACE)
    assert done.returncode == 1, done.stderr
    items = documents(done.stdout)
    (wiki,) = (name for name, spec in specs_by_name(items, "PocketIDOIDCClient").items() if spec["clientID"] == "wiki")
    env.apply([
        NAMESPACE_OBJECT, env.secret("pocket-id-api-key", token=API_KEY), env.secret(f"{wiki}-scim", token=SCIM_TOKEN),
        *items,
    ])  # fmt: skip
    env.wait_until_ready(items)
    env.wait_for_resyncs()
    changes = [entry.route for entry in env.fake.journal.writes() if entry.status < 400]
    hides_token = env.fake.level >= (3, 0)
    assert changes == (["scim/service-provider/{id}"] if hides_token else [])
    assert env.fake.authenticates("wiki", WIKI_SECRET)
    assert "client_secret" not in env.get("Secret", f"{wiki}-oidc-credentials")["data"]

    again = env.moorage("pocketid", "export", "-o", "json")
    answer = json.loads(again.stdout)
    assert (again.returncode, answer["items"], answer["needed"]) == (1, [], [])
    assert {item["id"] for item in answer["leftOut"]} == {"bidi", "old"}
    assert len(answer["skipped"]) == len(items) - 1 + 2, "all but the instance, and two objects of the directory"

    orphans = env.moorage("pocketid", "orphans", "-o", "json")
    assert orphans.returncode == 1
    assert [(item["kind"], item["id"]) for item in json.loads(orphans.stdout)] == [
        ("PocketIDOIDCClient", "old"),
        ("PocketIDOIDCClient", "bidi"),
    ]
    for id in ("bidi", "old"):
        env.fake.store.delete_client(id)
    orphans = env.moorage("pocketid", "orphans")
    assert (orphans.returncode, orphans.stdout) == (0, "no orphans: every object checked is owned by a resource\n")
    _assert_secret_takeover(env, next(item for item in items if item["metadata"]["name"] == wiki))
    _assert_no_secret_printed(env)


def _assert_secret_takeover(env: Harness, client: JsonObject) -> None:
    """Follow the guide's last step: a new secret is stored, and the old one keeps working."""
    name = client["metadata"]["name"]
    spec = {**client["spec"], "secret": {"storeClientSecret": True}, "clientSecretOverlap": "1h"}
    env.apply([{**client, "spec": spec}])
    env.wait_until_ready([client])
    env.wait_for_resyncs()
    stored = base64.b64decode(env.get("Secret", f"{name}-oidc-credentials")["data"]["client_secret"]).decode()
    assert env.fake.authenticates("wiki", stored)
    assert env.fake.authenticates("wiki", WIKI_SECRET)
    assert len(env.fake.store.clients["wiki"].secrets) == 2


def test_exported_client_has_every_non_default_field(server: Harness) -> None:
    done = server.moorage("pocketid", "export", "--url", server.url, "--api-key-file", "-", given=API_KEY)
    clients = specs_by_name(documents(done.stdout), "PocketIDOIDCClient")
    by_id = {spec["clientID"]: (name, spec) for name, spec in clients.items()}
    name, wiki = by_id["wiki"]
    keys = wiki["federatedIdentities"][0].pop("publicKeys")
    assert {"kty", "kid"} <= keys[0]["value"].keys()
    assert wiki == {
        "clientID": "wiki",
        "name": "Wiki",
        "callbackUrls": ["https://wiki.example.org/cb", "http://localhost:*/cb"],
        "logoutCallbackUrls": ["https://wiki.example.org/bye"],
        "backchannelLogoutUrl": "https://wiki.example.org/cb/bye",
        "pkceEnabled": True,
        "federatedIdentities": [
            {"issuer": "https://cluster.example.org", "subject": "system:wiki", "replayProtection": True},
            {"issuer": "https://ci.example.org", "audience": "wiki", "jwks": "https://ci.example.org/keys"},
        ],
        "secret": {"storeClientSecret": False},
        "notes": "Everybody's",
        "launchUrl": "https://wiki.example.org",
        "requiresPushedAuthorizationRequests": True,
        "skipConsent": True,
        "accessTokenDurationMinutes": 5,
        "apiAccess": [{"apiRef": {"name": "orders-api"}, "clientPermissions": ["read", "write"]}],
        "scim": {
            "endpoint": "https://wiki.example.org/scim",
            "tokenSecretRef": {"name": f"{name}-scim", "key": "token"},
        },
        "logo": {"autoGenerate": False},
        "deletionPolicy": "Retain",
    }
    assert by_id["spa"][1] == {
        "clientID": "spa",
        "name": "Spa",
        "isPublic": True,
        "allowedUserGroups": [{"groupName": "Ops Team"}, {"name": "staff"}],
        "apiAccess": [{"apiRef": {"name": "orders-api"}, "delegatedAccess": True}],
        "scim": {"endpoint": "https://spa.example.org/scim"},
        "logo": {"autoGenerate": False},
        "deletionPolicy": "Retain",
    }
    assert by_id["closed"][1]["allowedUserGroups"] == []
    assert by_id[DOCUMENT][1].keys() == {"clientID", "notes", "logo", "deletionPolicy"}
    _assert_no_secret_printed(server)


def test_users_groups_and_apis_are_exported_except_ldap_objects(server: Harness) -> None:
    words = ("pocketid", "export", "--url", server.url, "--api-key-file", server.key_file)
    items = documents(server.moorage(*words).stdout)
    (user,) = specs_by_name(items, "PocketIDUser").items()
    assert user[0] == "ann-lee"
    assert user[1].pop("userID") in server.fake.store.users
    assert user[1] == {
        "username": {"value": "Ann.Lee"},
        "firstName": {"value": "Ann"},
        "lastName": {"value": "Lee"},
        "email": {"value": "ann@example.org"},
        "admin": True,
        "customClaims": [{"key": "area", "value": "north"}, {"key": "team", "value": "red"}],
    }
    assert specs_by_name(items, "PocketIDUserGroup") == {
        "empty": {"deletionPolicy": "Retain"},
        "staff": {
            "friendlyName": "Staff",
            "customClaims": [{"key": "role", "value": "staff"}],
            "users": {"userRefs": [{"name": "ann-lee"}], "usernames": ["bob"]},
            "deletionPolicy": "Retain",
        },
    }
    assert specs_by_name(items, "PocketIDAPI") == {
        "orders-api": {
            "resource": "https://orders.example.org",
            "name": "Orders API",
            "permissions": [
                {"key": "read", "name": "Read", "description": "May read", "cimdAccess": True},
                {"key": "write", "name": "Write"},
            ],
            "cimdAccess": False,
            "deletionPolicy": "Retain",
        }
    }
    without = documents(server.moorage(*words, "--no-users").stdout)
    assert specs_by_name(without, "PocketIDUser") == {}
    assert specs_by_name(without, "PocketIDUserGroup")["staff"]["users"] == {"usernames": ["Ann.Lee", "bob"]}


def test_names_are_unique_and_stable_and_omissions_are_reported(server: Harness) -> None:
    words = ("pocketid", "export", "--url", server.url, "--api-key-file", server.key_file, "-n", NAMESPACE)
    done, again = server.moorage(*words), server.moorage(*words)
    assert done.stdout == again.stdout
    assert documents(server.moorage(*words, "-o", "json").stdout) == documents(done.stdout)
    clients = {
        spec["clientID"]: name for name, spec in specs_by_name(documents(done.stdout), "PocketIDOIDCClient").items()
    }
    assert clients["spa"] == "spa"
    assert {name.rpartition("-")[0] for id, name in clients.items() if id in ("wiki", "1e3", "wiki-3")} == {"wiki"}
    assert {name.rpartition("-")[0] for id, name in clients.items() if id in ("kanji", "kana")} == {"client"}
    assert len(set(clients.values())) == len(clients)
    assert "clientID: '1e3'" in done.stdout
    assert re.search(r"^ +'n': ", done.stdout, re.MULTILINE), "kubectl reads a bare n as false"
    assert "\u202e" not in done.stdout + done.stderr
    left = [line for line in done.stderr.splitlines() if line.startswith("left out")]
    assert [line.partition(": ")[2].partition("):")[0] for line in left] == [
        "client 'a\\u202egnp x' (id bidi", "client 'Old' (id old",
    ]  # fmt: skip
    said = ("remove them", "javascript: URL")
    assert all(line.endswith(why) for line, why in zip(left, said, strict=True))
    assert all(f"# {line}\n" in done.stdout for line in left)
    assert done.stderr.splitlines()[0] == "exported: 8 clients, 2 groups, 1 api, 1 user"
    checked = server.moorage("lint", "-", given=done.stdout)
    assert checked.returncode == 0, checked.stdout


def _assert_no_secret_printed(env: Harness) -> None:
    output = "\n".join(env.printed)
    assert [secret for secret in SECRETS if secret in output] == []


def test_settings_of_version_3_are_exported_without_the_built_in_api(tmp_path: Path) -> None:
    id = "team/wiki?v=3"
    with populated_server(tmp_path, tmp_path / "no-kubeconfig", LATEST) as server:
        store = server.fake.store
        settings = {**store.clients["kana"].settings, "deviceCodeEnabled": False, "tokenSigningAlg": "ES256"}
        store.clients[id] = type(store.clients["kana"])(id, {**settings, "isGroupRestricted": True})
        server.fake.grant_built_in_api(id, ["users:read"])
        store.clients["kanji"].settings["disabled"] = True
        for provider in store.providers.values():
            provider.disabled = True

        done = server.moorage("pocketid", "export", "--url", server.url, "--api-key-file", server.key_file)

    items = documents(done.stdout)
    by_id = {spec["clientID"]: spec for spec in specs_by_name(items, "PocketIDOIDCClient").values()}
    assert (by_id[id]["deviceCodeEnabled"], by_id[id]["tokenSigningAlg"]) == (False, "ES256")
    assert "apiAccess" not in by_id[id]
    assert "kanji" not in by_id
    assert by_id["wiki"]["scim"]["disabled"] is True
    assert list(specs_by_name(items, "PocketIDAPI")) == ["orders-api"]
