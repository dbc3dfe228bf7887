"""The verdicts of a Keystone and an ExternalKeystone. Each `settle` is a newly started operator."""

import json
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer
from tests.keystone.clouds import open_cloud
from tests.keystone.external.harness import CLOUDS, LOOPBACK, NAMESPACE

from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.health import Result, health_of
from moorage.core.meta import Key
from moorage.core.published import PUBLISHED
from moorage.http.sessions import Sessions
from moorage.keystone.service.health import checks
from moorage.keystone.service.in_effect.probed_settings import url_probe
from moorage.keystone.types.service import KIND
from moorage.kube.resources import DEPLOYMENTS, JOBS
from moorage.openstack.identity.client import Tokens
from moorage.openstack.identity.tokens import RECHECK
from moorage.openstack.workloads.public_endpoint import public_endpoint_probe

pytestmark = pytest.mark.slow


@dataclass
class Proxy:
    """Responds with the version document under `prefixes`, and otherwise with `status`."""

    url: str = ""
    prefixes: tuple = ("old",)
    status: int = 404
    headers: list = field(default_factory=list)

    async def respond(self, request):
        self.headers += request.headers
        if request.match_info["prefix"] in self.prefixes:
            return web.json_response({"version": {"id": "v3.14"}})
        return web.Response(status=self.status, headers={"Location": "/old/v3/"})


@pytest.fixture
async def proxy():
    found = Proxy()
    app = web.Application()
    app.router.add_get("/{prefix}/v3/", found.respond)
    async with TestServer(app, host="127.0.0.1") as server:
        found.url = f"http://127.0.0.1:{server.port}"
        yield found


@pytest.fixture
async def env(tmp_path, proxy, monkeypatch):
    monkeypatch.setattr(checks, "_ENDPOINT_DELAY", 0)
    async with open_cloud(tmp_path, is_external=False) as opened:
        await publish(opened, f"{proxy.url}/old/v3")
        yield opened


async def publish(env, url, annotations=None):
    await env.edit("keystone", KIND.resource, annotations, bootstrap={"publicEndpoint": url})
    await env.settle()
    return await env.get("keystone", KIND.resource)


async def verdict(env):
    await env.settle()
    health = health_of(await (env.get("cloud", CLOUDS) if env.is_external else env.get("keystone", KIND.resource)))
    return health.verdict, health.reason


async def test_server_errors_fail_until_they_stop(env):
    env.cloud.fail("GET .*/domains", 500, times=-1)
    assert await verdict(env) == ("Failing", "APIFailing")

    env.cloud.failures.clear()
    assert await verdict(env) == ("Working", "ChecksPass")


@pytest.mark.parametrize(
    ("rule", "expected", "is_parsed"),
    [("role:admin or (role:reader", "Failing", False), ("!", "Failing", True), ("rule:service_role", "Unknown", True)],
)
async def test_refused_token_validation_is_not_working(env, rule, expected, is_parsed):
    env.cloud.fail("GET /v3/auth/tokens", 403, times=-1)
    await env.edit("keystone", KIND.resource, policyOverrides={"rules": {"identity:validate_token": rule}})

    assert await verdict(env) == (expected, "TokenValidationRefused")
    conditions = (await env.get("keystone", KIND.resource))["status"]["conditions"]
    assert ("InvalidPolicyRule" not in {item["reason"] for item in conditions}) == is_parsed


@pytest.mark.parametrize(
    ("local", "suffix", "expected"),
    [
        (True, "/old/v3", Result.PASSED),
        (False, "/old/v3", Result.UNREACHABLE),
        (True, "@127.0.0.1:1/v3", Result.FAILED),
    ],
)
async def test_only_a_machines_published_port_passes_the_address_guard(proxy, local, suffix, expected):
    service = {"metadata": {"annotations": {PUBLISHED: f"5000={proxy.url.removeprefix('http://')}"}}}

    async with Sessions() as http:
        ctx = SimpleNamespace(http=http, local=local, cache=SimpleNamespace(list=lambda _type: [service]))
        check = await url_probe(ctx, "PublicEndpoint", proxy.url + suffix, True).run()

    assert check.result is expected


async def test_refused_password_is_sent_once_under_a_lockout_policy(env):
    await env.edit("keystone", KIND.resource, extraConfig={"security_compliance": {"lockout_failure_attempts": "3"}})
    await env.settle()
    env.cloud.password = "changed"
    env.cloud.requests.clear()

    assert await verdict(env) == ("Failing", "AdminLoginRefused")
    assert env.cloud.count()["login"] == 1


@pytest.fixture
def lasting_tokens(monkeypatch):
    """The checks keep their token, as in an operator that is not restarted."""
    tokens = Tokens(lambda: datetime.now(UTC))
    monkeypatch.setattr("moorage.keystone.service.observe.Tokens", lambda _now: tokens)
    monkeypatch.setattr(checks, "tokens_of", lambda _ctx: tokens)


NO_PASSWORDS = json.dumps({"error": {"code": 401, "identity": {"methods": ["token"]}}})


@pytest.mark.parametrize(
    ("status", "body", "reason"),
    [(401, NO_PASSWORDS, "PasswordLoginDisabled"), (401, "", "AdminLoginRefused"), (500, "", "APIFailing")],
    ids=["method", "refusal", "crash"],
)
async def test_token_from_before_a_rollout_hides_no_failing_login(lasting_tokens, env, status, body, reason):
    env.cloud.fail("POST /v3/auth/tokens", status, body=body, times=-1)
    await env.edit("keystone", KIND.resource, extraConfig={"auth": {"methods": "token"}})

    assert await verdict(env) == ("Failing", reason)


async def test_token_is_reused_long_after_a_rollout(lasting_tokens, env, monkeypatch):
    monkeypatch.setattr(checks, "_progress", lambda _deployment: {"lastUpdateTime": "2020-01-01T00:00:00Z"})
    env.cloud.requests.clear()

    assert (await verdict(env), env.cloud.count()["login"]) == (("Working", "ChecksPass"), 0)


async def test_disabled_method_is_retried_under_a_lockout_policy(env):
    await env.edit("keystone", KIND.resource, extraConfig={"security_compliance": {"lockout_failure_attempts": "3"}})
    env.cloud.fail("POST /v3/auth/tokens", 401, body=NO_PASSWORDS, times=-1)
    await env.settle()

    env.cloud.failures.clear()
    assert await verdict(env) == ("Working", "ChecksPass")


async def test_recreate_rollout_does_not_fail(env, monkeypatch):
    async def idle_node(_self, _ctx):
        return False

    monkeypatch.setattr("tests.keystone.clouds.KeystoneHarness.node", idle_node)
    progressing = {"type": "Progressing", "status": "True", "reason": "ReplicaSetUpdated"}
    status = {"readyReplicas": 0, "availableReplicas": 0, "conditions": [progressing]}
    await env.client.patch(DEPLOYMENTS, Key(NAMESPACE, "keystone"), {"status": status}, subresource="status")
    env.cloud.fail(".", 503, times=-1)

    assert await verdict(env) == ("Unknown", "Starting")


async def test_lost_route_fails(env, proxy):
    proxy.prefixes = ()

    assert await verdict(env) == ("Failing", "PublicEndpointWrong")
    assert not {"X-Auth-Token", "Authorization", "Cookie"} & set(proxy.headers)


@pytest.mark.parametrize("release", ["route", "force"])
async def test_new_public_endpoint_is_held_while_it_does_not_respond(env, proxy, release):
    await env.attach("staff", "OIDC")
    await env.settle()
    files = await env.served_files()
    url = f"{proxy.url}/new/v3"

    held = held_change_of(await publish(env, url))
    assert held.fields == ("spec.bootstrap.publicEndpoint",)
    assert await verdict(env) == ("Working", "ChecksPass")
    assert url not in str(await env.get("keystone-bootstrap", JOBS))
    assert await env.served_files() == files
    assert await env.reason("Ready", "staff") == "AllReady"

    proxy.prefixes = ("new",) if release == "route" else ("old",)
    keystone = await publish(env, url, {FORCE_ROLLOUT: held.revision} if release == "force" else None)
    assert (held_change_of(keystone), keystone["status"]["endpoint"]) == (None, url)
    assert await env.served_files() != files


@pytest.mark.parametrize("status", [404, 503])
async def test_outage_does_not_release_a_rejected_public_endpoint(env, proxy, status):
    url = f"{proxy.url}/new/v3"
    rejected = held_change_of(await publish(env, url))

    proxy.prefixes = ()
    proxy.status = status
    await env.settle()

    keystone = await env.get("keystone", KIND.resource)
    assert keystone["status"]["endpoint"] == f"{proxy.url}/old/v3"
    assert held_change_of(keystone).revision == rejected.revision
    assert url not in str(await env.get("keystone-bootstrap", JOBS))


async def test_held_configuration_delays_no_removal_of_access(env):
    await env.attach("corp", "LDAP")
    await env.settle()

    await env.edit("keystone", KIND.resource, extraConfig={"identity": {"driver": "ldap"}})
    await env.edit("corp", ldap={"users": {"filter": "(!(uid=mallory))"}})

    assert await verdict(env) == ("Working", "ChecksPass")
    assert await env.reason("SecretsReady", "keystone", KIND.resource) == "ConfigError"
    assert b"mallory" in (await env.served_files())["keystone.corp.conf"]


@pytest.mark.parametrize(
    ("status", "settled", "result"),
    [
        (404, False, Result.UNREACHABLE),
        (404, True, Result.FAILED),
        (200, True, Result.FAILED),
        (503, True, Result.UNREACHABLE),
        (302, True, Result.UNTESTABLE),
    ],
)
async def test_response_of_another_server(proxy, status, settled, result):
    proxy.status = status
    async with Sessions(allowed=LOOPBACK) as http:
        check = await public_endpoint_probe(http, f"{proxy.url}/other/v3", settled=settled).run()

    assert check.result is result


async def test_private_public_endpoint_needs_permission(proxy):
    async with Sessions() as http:
        check = await public_endpoint_probe(http, f"{proxy.url}/old/v3", settled=True).run()

    assert "--allow-private-networks" in check.message
    assert not proxy.headers


async def test_external_keystone_fails_only_after_it_was_reached(tmp_path):
    async with open_cloud(tmp_path, is_external=True) as env:
        for during_outage in ("Unknown", "Failing"):
            env.cloud.fail(".", 503, times=-1)
            assert await verdict(env) == (during_outage, "EndpointUnreachable")

            env.cloud.failures.clear()
            assert await verdict(env) == ("Working", "ChecksPass")

        env.cloud.password = "changed"
        assert await verdict(env) == ("Failing", "AuthenticationFailed")


@pytest.mark.parametrize(("is_external", "reason"), [(False, "AdminLoginRefused"), (True, "AuthenticationFailed")])
async def test_locked_administrator_fails_while_the_token_is_valid(tmp_path, proxy, monkeypatch, is_external, reason):
    ahead = timedelta()
    tokens = Tokens(lambda: datetime.now(UTC) + ahead)
    monkeypatch.setattr("moorage.keystone.service.observe.Tokens", lambda _now: tokens)
    monkeypatch.setattr("moorage.keystone.connection.external.tokens_of", lambda _ctx: tokens)
    monkeypatch.setattr(checks, "_progress", lambda _deployment: {"lastUpdateTime": "2020-01-01T00:00:00Z"})

    async with open_cloud(tmp_path, is_external=is_external) as env:
        if not is_external:
            await publish(env, f"{proxy.url}/old/v3")
        assert await verdict(env) == ("Working", "ChecksPass")

        env.cloud.fail("POST /v3/auth/tokens", 401, times=-1)
        ahead += RECHECK
        assert await verdict(env) == ("Failing", reason)

        env.cloud.failures.clear()
        ahead += RECHECK
        assert (await verdict(env))[0] == "Working"
