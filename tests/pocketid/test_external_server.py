"""One running operator and an external server: its credentials, and its upgrade from version 2 to 3."""

import contextlib

import pytest
from tests.crashpoints import Fence, cached_context, reconcile_until_stable
from tests.fakes.pocketid import COMPARED, LAST_2X, LATEST, Fake, serving
from tests.fakes.pocketid.model import ADMIN_SCOPES
from tests.real.prepared_apiserver import prepared_apiserver
from tests.waiting import until

from moorage.core.meta import Key, key_of
from moorage.kube.resources import SECRETS
from moorage.pocketid import SYSTEM

from .base_harness import create_namespace, install_crds
from .oidcclient.harness import CALLBACK, NAMESPACE, Harness, resource

KINDS = {kind.kind.removeprefix("PocketID"): kind for kind in SYSTEM.kinds}
KEY_REF = {"apiKeySecretRef": {"name": "operator", "key": "secret"}}
CLIENT_REF = {
    "clientCredentials": {
        "clientID": {"valueFrom": {"name": "operator", "key": "id"}},
        "clientSecretRef": {"name": "operator", "key": "secret"},
    }
}
SECRET = "secret-of-the-operator"
WIKI = {
    "callbackUrls": [CALLBACK],
    "notes": "The wiki",
    "allowedUserGroups": [{"name": "staff"}],
    "apiAccess": [{"apiRef": {"name": "orders"}, "clientPermissions": ["read"]}],
    "scim": {"endpoint": "https://wiki.example.org/scim", "tokenSecretRef": {"name": "scim", "key": "token"}},
}
RESOURCES = [
    ("User", "ada", {"email": {"value": "ada@example.org"}}),
    ("UserGroup", "staff", {"users": {"userRefs": [{"name": "ada"}]}}),
    ("API", "orders", {"resource": "https://orders.example.org", "permissions": [{"key": "read", "name": "Read"}]}),
    ("OIDCClient", "wiki", WIKI),
    ("OIDCClient", "old", {"clientID": "old", "callbackUrls": [CALLBACK]}),
]


class Operator(Harness):
    """Reconciles all kinds in one process, which keeps its caches."""

    ctx = None

    async def declare(self, kind, name, spec):
        await self.client.create(KINDS[kind].resource, resource(KINDS[kind], name, spec))

    async def connect(self, credential, secret):
        await self.set_secret("operator", id="moorage", secret=secret)
        await self.declare("Instance", "main", {"external": {"url": self.url, **credential}})

    async def declare_all(self):
        await self.set_secret("scim", token="scim-token")
        for item in RESOURCES:
            await self.declare(*item)

    async def resync(self, *kinds):
        """Let the cached lists expire, and reconcile every resource of these kinds or of all."""
        self.advance(minutes=3)
        for controller in SYSTEM.controllers:
            if kinds and controller.kind not in (KINDS[kind] for kind in kinds):
                continue
            await until(self._cache_is_current)
            for obj in (await self.client.list(controller.kind.resource)).items:
                await reconcile_until_stable(controller, self.ctx, key_of(obj), events=self.events)

    async def _cache_is_current(self):
        def versions(items):
            return {item["metadata"]["resourceVersion"] for item in items}

        for kind in (SECRETS, *(kind.resource for kind in SYSTEM.kinds)):
            if versions((await self.client.list(kind)).items) != versions(self.ctx.cache.reflector(kind).peek_all()):
                return False
        return True

    async def not_ready(self):
        """The reason of each resource that is not Ready."""
        lists = [await self.client.list(kind.resource) for kind in SYSTEM.kinds]
        ready = {key_of(obj).name: obj["status"]["conditions"][0] for listed in lists for obj in listed.items}
        return {name: condition["reason"] for name, condition in ready.items() if condition["status"] != "True"}

    def changes(self):
        """The writes that the server accepted."""
        return [entry.call for entry in self.fake.journal.writes() if entry.status < 400]


@contextlib.asynccontextmanager
async def operator(folder, fake):
    async with (
        prepared_apiserver(folder, _prepare) as client,
        serving(fake) as url,
        cached_context(client, SYSTEM.controllers, Fence()) as ctx,
    ):
        running = Operator(client, fake, url)
        running.ctx = ctx
        ctx.clock = running.now
        yield running


async def _prepare(client):
    await install_crds(client, SYSTEM.kinds)
    await create_namespace(client, NAMESPACE)


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (("2.14.0", None), (LATEST, None)),
        ((LAST_2X, None), ("3.0.0", None)),
        (("unknown", (2, 19)), ("unknown", (3, 6))),
    ],
)
async def test_upgrade_keeps_secrets_and_applies_waiting_removals(tmp_path, monkeypatch, before, after):
    async with operator(tmp_path, Fake(before[0], level=before[1])) as env:
        await env.connect(KEY_REF, env.fake.api_key)
        await env.declare_all()
        await env.resync()
        secret = await env.verified_secret()

        env.fake.upgrade(*after)
        env.fake.journal.clear()
        await env.client.patch(KINDS["User"].resource, Key(NAMESPACE, "ada"), {"spec": {"disabled": True}})
        await env.client.delete(KINDS["OIDCClient"].resource, Key(NAMESPACE, "old"))

        enqueued = []
        monkeypatch.setattr(env.ctx, "enqueue", lambda kind, key: enqueued.append(key.name))
        await env.resync("User")
        assert "main" in enqueued, "the instance should read the version at once"

        await env.resync("UserGroup", "API", "OIDCClient")  # before it has done so
        assert env.changes() == []
        assert await env.stored("old") is not None

        await env.resync()
        (ada,) = env.fake.store.users.values()
        assert sorted(env.changes()) == ["DELETE clients/old", f"UPDATE users/{ada.id}"]
        assert ada.settings["disabled"]
        assert await env.not_ready() == {}
        assert await env.verified_secret() == secret


@pytest.mark.parametrize("version", COMPARED)
async def test_second_reconcile_of_all_kinds_writes_nothing(tmp_path, version):
    async with operator(tmp_path, Fake(version)) as env:
        await env.connect(KEY_REF, env.fake.api_key)
        await env.declare_all()
        await env.resync()
        env.fake.journal.clear()

        await env.resync()

        assert await env.not_ready() == {}
        assert env.server_writes() == []


async def test_client_credentials_share_one_token_until_it_expires(tmp_path):
    async with operator(tmp_path, Fake(LATEST)) as env:
        env.fake.place_admin_client("moorage", SECRET)
        await env.connect(CLIENT_REF, SECRET)
        await env.declare_all()

        for tokens in (1, 2):
            await env.resync()
            assert await env.not_ready() == {}
            assert sum(entry.path == "/api/oidc/token" for entry in env.fake.journal) == tokens
            env.advance(hours=2)


@pytest.mark.parametrize("version", [LAST_2X, LATEST])
async def test_refused_client_credentials_are_named_without_the_secret(tmp_path, version):
    async with operator(tmp_path, Fake(version)) as env:
        await env.connect(CLIENT_REF, SECRET)
        await env.resync()

        assert await env.not_ready() == {"main": "APIClientError"}
        assert "spec.external.clientCredentials" in env.events[-1].message
        assert SECRET not in env.events[-1].message


@pytest.mark.parametrize(
    ("scopes", "failing"), [(["clients:read"], "main"), (["clients:read", "clients:write"], "staff")]
)
async def test_client_uses_the_scopes_that_it_gains(tmp_path, scopes, failing):
    async with operator(tmp_path, Fake(LATEST)) as env:
        env.fake.place_admin_client("moorage", SECRET, scopes)
        await env.connect(CLIENT_REF, SECRET)
        await env.declare("UserGroup", "staff", {})
        await env.resync()
        assert failing in await env.not_ready()

        env.fake.grant_built_in_api("moorage", ADMIN_SCOPES)
        await env.resync()
        assert await env.not_ready() == {}


@pytest.mark.parametrize(
    ("scopes", "not_ready", "event"),
    [
        (["clients:read", "users:read"], {"main": "NotAdministrator"}, "NotAdministrator"),
        (["clients:write"], {"main": "NotAdministrator"}, "NotAdministrator"),
        (["clients:read", "clients:write"], {}, "MissingScopes"),
    ],
)
async def test_key_with_too_few_scopes_is_reported(tmp_path, scopes, not_ready, event):
    async with operator(tmp_path, Fake(LATEST)) as env:
        await env.connect(KEY_REF, env.fake.scoped_key(scopes))
        await env.resync()

        assert await env.not_ready() == not_ready
        assert event in [item.reason for item in env.events]
        assert env.changes() == []


@pytest.mark.parametrize("fault", ["page", "redirect"])
async def test_admin_api_that_a_proxy_blocks_is_not_ready(tmp_path, fault):
    async with operator(tmp_path, Fake(LATEST)) as env:
        env.fake.faults.add(fault, path="/api/admin/*", times=-1)
        await env.connect(KEY_REF, env.fake.api_key)
        await env.resync()

        assert await env.not_ready() == {"main": "APIClientError"}
        assert "spec.external.apiUrl" in env.events[-1].message
