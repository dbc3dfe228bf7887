"""Responses that the recorded scenarios do not cover: error precedence, odd paths, continue tokens and warnings."""

import json
from typing import Any

import pytest
from tests.apiserver.conftest import CONFIG_MAPS, MERGE, NAMESPACED, Client, config_map

from moorage.apiserver.builtin.conditions import check_conditions
from moorage.apiserver.builtin.warn import warn_builtin
from moorage.apiserver.options import encode_continue_token
from moorage.core.meta import ResourceType

HOOKS = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
NOBODY = {"Impersonate_User": "nobody"}


@pytest.mark.parametrize(
    ("method", "path"),
    [
        ("GET", f"{NAMESPACED}/nothings"),
        ("GET", f"{CONFIG_MAPS}/none"),
        ("POST", f"{NAMESPACED}/nothings/x/y"),
        ("PATCH", CONFIG_MAPS),
        ("GET", "/apis/nothing.example.test/v1/things"),
        ("GET", "/metrics"),
        ("DELETE", "/api/v1/namespaces/default"),
    ],
)
async def test_401_and_403_take_precedence_over_404_and_405(client: Client, method: str, path: str) -> None:
    assert (await client.request(method, path, None, **NOBODY)).status == 403
    assert (await client.request(method, path, None, Authorization="Bearer nonsense")).status == 401


@pytest.mark.parametrize(
    "path",
    [
        f"{NAMESPACED}/secrets/..%2Fsecrets%2Fx",
        f"{CONFIG_MAPS}/..%2f..%2fkube-system%2fsecrets",
        "/api/v1/namespaces/default%2Fsecrets/x",
        f"{CONFIG_MAPS}/%00",
        f"{CONFIG_MAPS}/{'a' * 4000}",
        "/api/v1/watch",
        "/apis//v1/things",
        f"{NAMESPACED}/pods/x/log/../../secrets",
    ],
)
async def test_malformed_paths_return_4xx(client: Client, path: str) -> None:
    response = await client.request("GET", path)
    assert 400 <= response.status < 500, response


async def test_container_name_cannot_escape_the_log_directory(client: Client) -> None:
    (client.folder / "secret").write_text("hidden")
    response = await client.request("GET", f"{NAMESPACED}/pods/x/log?container=../../../secret")
    assert (response.status, "hidden" in str(response.body)) == (404, False)


async def test_expired_continue_token_returns_a_usable_one(client: Client) -> None:
    """Client libraries use it to read the rest of the list at the newest revision."""
    for name in "abc":
        await client.create(CONFIG_MAPS, config_map(name))
    old = client.server.watch_cache.revision
    await client.create(CONFIG_MAPS, config_map("d"))
    await client.server.watch_cache.store.compact(client.server.watch_cache.revision)
    refused = await client.request("GET", f"{CONFIG_MAPS}?limit=2&continue={encode_continue_token(old, 'default/b')}")
    assert (refused.status, refused.body["reason"]) == (410, "Expired")
    token = refused.body["metadata"]["continue"]
    rest = await client.request("GET", f"{CONFIG_MAPS}?limit=50&continue={token}")
    assert [item["metadata"]["name"] for item in rest.body["items"]][:3] == ["b", "c", "d"]


@pytest.mark.parametrize("token", ["e30", "nonsense", "eyJ2IjoidjIifQ", "W10", "eyJ2IjoibWV0YS5rOHMuaW8vdjEifQ"])
async def test_invalid_continue_token_returns_400(client: Client, token: str) -> None:
    response = await client.request("GET", f"{CONFIG_MAPS}?continue={token}")
    assert response.status == 400
    assert response.body["message"].startswith("invalid continue token: ")


async def test_lone_surrogate_becomes_the_replacement_character(client: Client) -> None:
    text = '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"s"},"data":{"a":"\\ud800x","b":"\\ud83d\\ude00","c":"\\\\ud800"}}'
    response = await client.request("POST", CONFIG_MAPS, text.encode())
    assert response.body["data"] == {"a": "\ufffdx", "b": "😀", "c": "\\ud800"}


async def test_deeply_nested_apply_returns_400(client: Client) -> None:
    deep = "[{a: " * 400 + "1" + "}]" * 400
    body = f"apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: a}}\ndata: {deep}\n"
    response = await client.request(
        "PATCH", f"{CONFIG_MAPS}/a?fieldManager=x", body.encode(), media="application/apply-patch+yaml"
    )
    assert response.status == 400


async def test_kubectl_takes_over_from_its_client_side_apply(client: Client) -> None:
    """This covers only the fields in the last-applied annotation, and only the manager `kubectl`."""
    last = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"k": "v"}}
    first = {
        **last,
        "data": {"k": "v", "other": "x"},
        "metadata": {
            "name": "a",
            "annotations": {"kubectl.kubernetes.io/last-applied-configuration": json.dumps(last)},
        },
    }
    await client.request("POST", f"{CONFIG_MAPS}?fieldManager=kubectl-client-side-apply", first)

    async def apply(manager: str, **data: str) -> Any:
        body = json.dumps({**last, "data": data}).encode()
        path = f"{CONFIG_MAPS}/a?fieldManager={manager}"
        return await client.request("PATCH", path, body, media="application/apply-patch+yaml")

    assert (await apply("somebody", k="w")).status == 409
    refused = await apply("kubectl", k="w", other="y")
    assert [cause["field"] for cause in refused.body["details"]["causes"]] == [".data.other"]
    assert (await apply("kubectl", k="w")).status == 200


async def test_match_condition_using_authorizer_is_rejected_at_registration(client: Client) -> None:
    hook = {
        "name": "a.b.c",
        "clientConfig": {"url": "https://127.0.0.1/x"},
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
        "matchConditions": [{"name": "x", "expression": "authorizer.path('/x').check('get').allowed()"}],
    }
    response = await client.request("POST", HOOKS, {"metadata": {"name": "x"}, "webhooks": [hook]})
    assert response.status == 422
    assert response.body["details"]["causes"][0]["field"] == "webhooks[0].matchConditions[0].expression"
    assert "does not offer it" in response.body["message"]


@pytest.mark.parametrize(
    ("conditions", "paths"),
    [
        ([{"name": "a", "expression": "object.authorizer == 'authorizer'"}], ["c[0].expression"]),
        ([{"name": "a", "expression": "request.name == 'authorizer'"}], []),
        ([{"name": "", "expression": ""}], ["c[0].expression", "c[0].name"]),
        ([{"name": "a", "expression": "nothing == 1"}], ["c[0].expression"]),
        ([{"name": "a", "expression": "true"}, {"name": "a", "expression": "1 + 1"}], ["c[1].expression", "c[1].name"]),
        ([{"name": f"a{n}", "expression": "true"} for n in range(65)], ["c"]),
    ],
)
def test_match_conditions_are_validated_individually(conditions: list[dict[str, str]], paths: list[str]) -> None:
    assert [error.path for error in check_conditions("c", conditions)] == paths


@pytest.mark.parametrize(
    ("data", "warning"),
    [
        ({}, "tls: failed to find any PEM data in certificate input"),
        ({"tls.crt": "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCg=="}, "tls: failed to find any PEM data in key input"),
        (
            {"tls.crt": "LS0tLS1CRUdJTiBSU0EgS0VZLS0tLS0K"},
            'tls: failed to find "CERTIFICATE" PEM block in certificate input after skipping PEM blocks of the following types: [RSA KEY]',
        ),
    ],
)
def test_invalid_tls_secret_warns_with_gos_message(data: dict[str, str], warning: str) -> None:
    rt = ResourceType("", "v1", "Secret", "secrets")
    assert warn_builtin(rt, {"type": "kubernetes.io/tls", "data": data}) == (warning,)


async def test_new_crd_has_no_finalizer_and_a_managed_status(client: Client) -> None:
    from tests.apiserver.conftest import crd

    path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
    await client.create(path, crd())
    result = await client.until(f"{path}/things.example.test", lambda found: found.body["status"]["conditions"])
    assert "finalizers" not in result.body["metadata"]
    owners = [(item["manager"], item.get("subresource")) for item in result.body["metadata"]["managedFields"]]
    assert ("kube-apiserver", "status") in owners


async def test_system_namespaces_cannot_be_deleted(client: Client) -> None:
    for name in ("default", "kube-system", "kube-public"):
        response = await client.request("DELETE", f"/api/v1/namespaces/{name}")
        assert (response.status, "may not be deleted" in response.body["message"]) == (403, True)


async def test_free_form_fields_are_not_pruned(client: Client) -> None:
    result = await client.create(CONFIG_MAPS, config_map("a", k="v"))
    response = await client.request("PUT", f"{CONFIG_MAPS}/a?fieldValidation=Strict", result)
    assert (response.status, response.body["metadata"]["managedFields"]) == (200, result["metadata"]["managedFields"])
    path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
    part = {"type": "object", "default": {"x": {"y": [1]}}, "x-kubernetes-preserve-unknown-fields": True}
    schema = {"type": "object", "properties": {"spec": part}}
    names = {"plural": "things", "kind": "Thing"}
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
    spec = {"group": "example.test", "scope": "Namespaced", "names": names, "versions": [version]}
    body = {"metadata": {"name": "things.example.test"}, "spec": spec}
    stored = (await client.request("POST", f"{path}?fieldValidation=Strict", body)).body
    assert stored["spec"]["versions"][0]["schema"]["openAPIV3Schema"] == schema


@pytest.mark.slow
async def test_null_in_a_string_map_becomes_an_empty_string(client: Client) -> None:
    """Go's JSON decoder does the same."""
    result = await client.create(CONFIG_MAPS, {**config_map("a"), "data": {"k": None}})
    assert result["data"] == {"k": ""}
    patched = await client.request("PATCH", f"{CONFIG_MAPS}/a", {"data": {"k": None}}, media=MERGE)
    assert "data" not in patched.body
