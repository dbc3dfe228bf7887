"""Object creation. The shape cache, which speeds up similar objects, must never change a response."""

import copy
from typing import Any

import pytest
from tests.apiserver.conftest import CONFIG_MAPS, CRDS, NAMESPACED, Client, config_map, crd

from moorage.apiserver.builtin.lifecycle import qos_class
from moorage.apiserver.shape_cache import ShapeCache

THINGS = "/apis/example.test/v1/namespaces/default/things"
SCHEMA = {
    "type": "object",
    "properties": {
        "spec": {
            "type": "object",
            "properties": {
                "size": {"type": "integer", "default": 3},
                "colour": {"type": "string", "enum": ["red", "blue"]},
                "words": {"type": "array", "items": {"type": "string"}},
            },
        }
    },
}


def secret(**data: Any) -> dict[str, Any]:
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {}, "data": data}


def thing(**spec: Any) -> dict[str, Any]:
    return {"apiVersion": "example.test/v1", "kind": "Thing", "metadata": {}, "spec": spec}


def with_metadata(**fields: Any) -> dict[str, Any]:
    result = config_map("", k="v")
    result["metadata"] = fields
    return result


MAPS, SECRETS = CONFIG_MAPS, f"{NAMESPACED}/secrets"
PAIRS: list[tuple[str, list[dict[str, Any]]]] = [
    (MAPS, [config_map("", k="v"), config_map("", k="w"), config_map("", k="")]),
    (
        MAPS,
        [with_metadata(labels={"a": "b"}), with_metadata(labels={"a": "not valid!"}), with_metadata(labels={"a": 1})],
    ),
    (MAPS, [with_metadata(labels=None), with_metadata(labels={}), with_metadata(annotations={"a": None})]),
    (MAPS, [with_metadata(finalizers=["a.test/b"]), with_metadata(finalizers=["b"]), with_metadata(finalizers=[1])]),
    (MAPS, [with_metadata(creationTimestamp="2020-01-01T00:00:00Z"), with_metadata(creationTimestamp="soon")]),
    (MAPS, [with_metadata(uid="a", selfLink="b"), with_metadata(deletionTimestamp="2020-01-01T00:00:00Z")]),
    (
        MAPS,
        [with_metadata(ownerReferences=[{"apiVersion": "v1", "kind": "Pod", "name": "a", "uid": uid}]) for uid in "ab"],
    ),
    (MAPS, [with_metadata(managedFields=[]), with_metadata(managedFields=[{}])]),
    (MAPS, [{**config_map("", k="v"), "immutable": flag} for flag in (True, False, None, "x", 0, 1)]),
    (MAPS, [{**config_map("", k="v"), "binaryData": {"b": text}} for text in ("YQ==", "!!!!", "", None)]),
    (MAPS, [{**config_map("", k="v"), "wrong": text} for text in ("a", "b")]),
    (MAPS, [{**config_map("", k="v"), name: "x"} for name in ("kind", "apiVersion", "data")]),
    (MAPS, [config_map("", k=value) for value in (1, 2.5, True, {}, [], None)]),
    (SECRETS, [secret(a="YQ=="), secret(a="!"), {**secret(), "stringData": {"a": "b"}}, {**secret(), "type": "x"}]),
    (THINGS, [thing(size=1, colour="red"), thing(size=2, colour="blue"), thing(size=2, colour="green")]),
    (THINGS, [thing(colour="red"), thing(colour="blue"), thing(colour=None), thing(colour="")]),
    (THINGS, [thing(size=1, words=["a"]), thing(size=1, words=["a", 1]), thing(size=1.5), thing(size="1")]),
    (THINGS, [{**thing(size=1), "status": {"a": text}, "extra": text} for text in "ab"]),
    (THINGS, [{**thing(size=1), name: "x"} for name in ("kind", "apiVersion")]),
]


def comparable(status: int, body: Any) -> tuple[int, Any]:
    """Return a response without the fields that differ between creates."""
    result = copy.deepcopy(body)
    for name in ("uid", "creationTimestamp", "resourceVersion"):
        result.get("metadata", {}).pop(name, None)
    for entry in result.get("metadata", {}).get("managedFields", ()):
        entry.pop("time", None)
    return status, result


async def create_all(client: Client, mode: str) -> list[Any]:
    """Dry-run every create twice, and return the responses."""
    found = []
    for path, bodies in PAIRS:
        for number, body in enumerate([*bodies, *bodies]):
            sent = {**body, "metadata": {**body["metadata"], "name": f"x{number}"}}
            response = await client.request("POST", f"{path}?dryRun=All&fieldValidation={mode}", sent)
            found.append(
                (path, number, *comparable(response.status, response.body), response.headers.getall("warning", []))
            )
    return found


@pytest.mark.parametrize("mode", ["Strict", "Warn", "Ignore"])
async def test_shape_cache_changes_no_response(client: Client, mode: str, monkeypatch: pytest.MonkeyPatch) -> None:
    await client.create(CRDS, crd(schema={"openAPIV3Schema": SCHEMA}))
    await client.until("/apis/example.test/v1", lambda found: found.status == 200)
    cached = await create_all(client, mode)
    with monkeypatch.context() as patched:
        patched.setattr(ShapeCache, "whole", lambda *_: None)
        patched.setattr(ShapeCache, "find", lambda *_: None)
        uncached = await create_all(client, mode)
    assert cached == uncached
    assert {status for _, _, status, *_ in uncached} >= {201, 400, 422}


async def test_crd_change_invalidates_the_shape_cache(client: Client) -> None:
    await client.create(CRDS, crd(schema={"openAPIV3Schema": SCHEMA}))
    await client.until("/apis/example.test/v1", lambda found: found.status == 200)
    body = {**thing(size=1), "metadata": {"name": "a"}}
    assert (await client.create(THINGS, body))["spec"] == {"size": 1}
    changed = copy.deepcopy(SCHEMA)
    changed["properties"]["spec"]["properties"]["more"] = {"type": "string", "default": "yes"}  # type: ignore[index]
    patch = [{"op": "replace", "path": "/spec/versions/0/schema/openAPIV3Schema", "value": changed}]
    response = await client.request("PATCH", f"{CRDS}/things.example.test", patch, media="application/json-patch+json")
    assert response.status == 200

    async def result() -> Any:
        return (await client.request("POST", f"{THINGS}?dryRun=All", {**body, "metadata": {"name": "b"}})).body["spec"]

    await client.until(f"{THINGS}/a", lambda found: "more" in found.body["spec"])
    assert await result() == {"size": 1, "more": "yes"}


@pytest.mark.parametrize(
    ("resources", "wanted"),
    [
        ({}, "BestEffort"),
        ({"requests": {"cpu": "1"}}, "Burstable"),
        ({"limits": {"cpu": "1", "memory": "1Mi"}}, "Guaranteed"),
        ({"limits": {"cpu": "1", "memory": "1Mi"}, "requests": {"cpu": "500m"}}, "Burstable"),
    ],
)
def test_quality_of_service(resources: dict[str, Any], wanted: str) -> None:
    assert qos_class({"containers": [{"name": "a", "resources": resources}]}) == wanted


@pytest.mark.parametrize("generation", [99999999999999999999, 1.5, "1"])
async def test_a_generation_that_no_go_client_could_read_is_refused(client: Client, generation: Any) -> None:
    """It would break typed lists for every other client in that namespace."""
    body = {"metadata": {"name": "odd", "generation": generation}}
    response = await client.request("POST", CONFIG_MAPS, body)
    assert response.status == 400
    assert "into Go struct field ObjectMeta.metadata.generation of type int64" in response.body["message"]
