"""Authentication, authorization, audit logging and limits."""

import asyncio
import json
import ssl
import stat
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from tests.apiserver.conftest import CONFIG_MAPS, NAMESPACED, Client, config_map

from moorage.apiserver.auth.authentication import impersonated
from moorage.apiserver.auth.authorization import refusal
from moorage.apiserver.errors import StatusError
from moorage.apiserver.request import Target, User
from moorage.apiserver.server import Server

REVIEWS = "/apis/authentication.k8s.io/v1"


async def status_without_certificate(client: Client, path: str, token: str = "") -> int:
    """Return the status of a GET without the administrator's certificate."""
    context = ssl.create_default_context(cadata=client.authority)
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    async with (
        aiohttp.ClientSession(connector=aiohttp.TCPConnector(ssl=context)) as session,
        session.get(client.server.url + path, headers=headers) as response,
    ):
        return response.status


async def token_of(client: Client, account: str, **spec: Any) -> str:
    response = await client.create(f"{NAMESPACED}/serviceaccounts/{account}/token", {"spec": spec})
    token: str = response["status"]["token"]
    return token


async def test_only_health_and_version_are_public(client: Client) -> None:
    for path in ("/healthz", "/livez", "/readyz", "/version"):
        assert await status_without_certificate(client, path) == 200
    for path in ("/", "/api", "/apis", "/metrics", "/openapi/v2", CONFIG_MAPS, "/nothing"):
        assert await status_without_certificate(client, path) == 401
    assert await status_without_certificate(client, CONFIG_MAPS, "nonsense") == 401


async def test_service_account_token_follows_rbac_and_dies_with_its_account(client: Client) -> None:
    await client.create(f"{NAMESPACED}/serviceaccounts", {"metadata": {"name": "robot"}})
    token = await token_of(client, "robot")
    assert await status_without_certificate(client, CONFIG_MAPS, token) == 403
    assert await status_without_certificate(client, f"{NAMESPACED}/nothings", token) == 403
    binding = {
        "metadata": {"name": "view"},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "view"},
        "subjects": [{"kind": "ServiceAccount", "name": "robot", "namespace": "default"}],
    }
    await client.create("/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings", binding)
    assert await status_without_certificate(client, CONFIG_MAPS, token) == 200
    assert await status_without_certificate(client, f"{NAMESPACED}/secrets", token) == 403
    await client.request("DELETE", f"{NAMESPACED}/serviceaccounts/robot")
    assert await status_without_certificate(client, CONFIG_MAPS, token) == 401


async def test_token_for_another_audience_passes_only_token_review(client: Client) -> None:
    token = await token_of(client, "default", audiences=["vault"])
    assert await status_without_certificate(client, "/api", token) == 401
    review = {"spec": {"token": token, "audiences": ["vault"]}}
    status = (await client.create(f"{REVIEWS}/tokenreviews", review))["status"]
    assert status["authenticated"] is True
    assert status["audiences"] == ["vault"]


async def test_a_forged_or_changed_token_is_401(client: Client) -> None:
    head, body, signature = (await token_of(client, "default")).split(".")
    none = "eyJhbGciOiJub25lIn0"
    for forged in (
        f"{none}.{body}.",
        f"{head}.{body}.{signature[:-4]}AAAA",
        f"{head}.{body}x.{signature}",
        "a.b.c",
        ".",
    ):
        assert await status_without_certificate(client, "/api", forged) == 401


async def test_namespace_admin_cannot_escalate(client: Client) -> None:
    roles = "/apis/rbac.authorization.k8s.io/v1/namespaces/default"
    binding = {
        "metadata": {"name": "admin"},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "admin"},
        "subjects": [{"kind": "User", "name": "ann", "apiGroup": "rbac.authorization.k8s.io"}],
    }
    await client.create(f"{roles}/rolebindings", binding)
    rule = {"apiGroups": ["*"], "resources": ["*"], "verbs": ["*"]}
    role = {"metadata": {"name": "r"}, "rules": [rule]}
    refused = await client.request("POST", f"{roles}/roles", role, Impersonate_User="ann")
    assert refused.status == 403
    assert "is attempting to grant RBAC permissions not currently held" in refused.body["message"]
    role["rules"] = [{"apiGroups": [""], "resources": ["configmaps"], "verbs": ["get"]}]
    assert (await client.request("POST", f"{roles}/roles", role, Impersonate_User="ann")).status == 201


async def test_impersonation_requires_permission(client: Client) -> None:
    review = {"metadata": {}}
    response = await client.request("POST", f"{REVIEWS}/selfsubjectreviews", review, Impersonate_User="ann")
    assert response.body["status"]["userInfo"]["username"] == "ann"
    await client.create(f"{NAMESPACED}/serviceaccounts", {"metadata": {"name": "robot"}})
    token = await token_of(client, "robot")
    context = ssl.create_default_context(cadata=client.authority)
    headers = {"Authorization": f"Bearer {token}", "Impersonate-User": "ann"}
    async with (
        aiohttp.ClientSession(connector=aiohttp.TCPConnector(ssl=context)) as session,
        session.get(client.server.url + "/api", headers=headers) as impersonating,
    ):
        assert impersonating.status == 403
        assert 'cannot impersonate resource "users"' in (await impersonating.json())["message"]


@pytest.mark.parametrize(
    ("resource", "more"),
    [
        ("groups", {"impersonate-group": "system:masters"}),
        ("uids", {"impersonate-uid": "7"}),
        ("userextras/scope", {"impersonate-extra-scope": "s"}),
    ],
)
def test_each_impersonated_attribute_requires_permission(resource: str, more: dict[str, str]) -> None:
    def require(user: User, target: Target) -> None:
        if target.resource != "users":
            raise refusal(user, target)

    with pytest.raises(StatusError) as found:
        impersonated(User("bob"), {"impersonate-user": "ann", **more}, require)
    head, _, why = found.value.message.partition(" is forbidden: ")
    assert head.partition(".")[0].partition(" ")[0] == resource.partition("/")[0]
    assert why.startswith(f'User "bob" cannot impersonate resource "{resource}" in API group ')


async def test_audit_log_names_users_and_omits_secrets(client: Client) -> None:
    secret = {"metadata": {"name": "s"}, "stringData": {"password": "hunter2hunter2"}}
    await client.create(f"{NAMESPACED}/secrets", secret)
    await client.request("GET", CONFIG_MAPS, Impersonate_User="ann")
    await client.request("GET", f"{NAMESPACED}/secrets")
    text = (client.folder / "data" / "audit.log").read_text()
    lines = [json.loads(line) for line in text.splitlines()]
    assert any(line["verb"] == "create" and line["path"].endswith("/secrets") and line["code"] == 201 for line in lines)
    refused = next(line for line in lines if line["code"] == 403)
    assert (refused["user"], refused["impersonatedUser"]) == ("moorage-admin", "ann")
    assert any(line["verb"] == "list" and line["path"].endswith("/secrets") for line in lines)
    assert "hunter2" not in text


async def test_private_files_are_private(client: Client) -> None:
    for path in (client.kubeconfig, *(client.folder / "data" / "pki").glob("*.key")):
        assert stat.S_IMODE(path.stat().st_mode) == 0o600


async def test_certificates_survive_a_restart(tmp_path: Path) -> None:
    first = Server(tmp_path / "data")
    await first.start()
    client = Client(first, tmp_path)
    port = int(first.url.rpartition(":")[2])
    await client.create(CONFIG_MAPS, config_map("a"))
    await first.stop()
    second = Server(tmp_path / "data", port=port)
    await second.start()
    client.server = second
    try:
        assert (await client.request("GET", f"{CONFIG_MAPS}/a")).status == 200
    finally:
        await client.session.close()
        await second.stop()


async def test_sizes_are_limited(client: Client) -> None:
    assert (await client.request("POST", CONFIG_MAPS, config_map("a", k="x" * (3 * 1024 * 1024)))).status == 413
    assert (await client.request("POST", CONFIG_MAPS, config_map("a", k="x" * (1024 * 1024 + 1)))).status == 422
    async with asyncio.timeout(10):
        assert (await client.request("GET", CONFIG_MAPS)).status == 200


async def test_watches_are_limited_per_user(client: Client) -> None:
    client.server.api.most_watchers_of_a_user = 1
    async with client.session.get(f"{client.server.url}{CONFIG_MAPS}?watch=1") as first:
        assert first.status == 200
        response = await client.request("GET", f"{CONFIG_MAPS}?watch=1")
    assert response.status == 429
