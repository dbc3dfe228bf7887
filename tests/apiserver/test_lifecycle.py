"""Garbage collection, and the lifecycles of namespaces, CRDs, events and Services."""

import asyncio
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from tests.apiserver.conftest import CONFIG_MAPS, CRDS, MERGE, NAMESPACED, PODS, Client, config_map, crd

from moorage.apiserver.controllers.ttl import Expiry
from moorage.apiserver.server import Server

THINGS = "/apis/example.test/v1/namespaces/default/things"


def owned_by(owner: dict[str, Any], name: str, *, blocks: bool = False) -> dict[str, Any]:
    child = config_map(name)
    reference = {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "name": owner["metadata"]["name"],
        "uid": owner["metadata"]["uid"],
    }
    child["metadata"]["ownerReferences"] = [{**reference, "blockOwnerDeletion": blocks}]
    return child


def thing(name: str, **meta: Any) -> dict[str, Any]:
    return {"apiVersion": "example.test/v1", "kind": "Thing", "metadata": {"name": name, **meta}, "spec": {"a": 1}}


async def test_foreground_deletion_waits_for_blocking_dependents(client: Client) -> None:
    owner = await client.create(CONFIG_MAPS, config_map("owner"))
    child = owned_by(owner, "child", blocks=True)
    child["metadata"]["finalizers"] = ["test.example/hold"]
    await client.create(CONFIG_MAPS, child)
    response = await client.request("DELETE", f"{CONFIG_MAPS}/owner?propagationPolicy=Foreground")
    assert response.body["metadata"]["finalizers"] == ["foregroundDeletion"]
    await client.until(f"{CONFIG_MAPS}/child", lambda found: "deletionTimestamp" in found.body["metadata"])
    assert (await client.request("GET", f"{CONFIG_MAPS}/owner")).status == 200
    await client.request("PATCH", f"{CONFIG_MAPS}/child", {"metadata": {"finalizers": None}}, media=MERGE)
    await client.until(f"{CONFIG_MAPS}/owner", lambda found: found.status == 404)
    assert (await client.request("GET", f"{CONFIG_MAPS}/child")).status == 404


async def terminating_pod(client: Client, options: str = "", **meta: Any) -> str:
    """Create a pod on a node, delete it with the default grace period, and return its path."""
    spec = {"nodeName": "local", "containers": [{"name": "main", "image": "x"}]}
    await client.create(PODS, {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a", **meta}, "spec": spec})
    await client.request("DELETE", f"{PODS}/a{options}")
    return f"{PODS}/a"


@pytest.mark.parametrize(
    ("meta", "subresource", "patch"),
    [
        pytest.param({}, "/status", {"status": {"phase": "Running"}}, id="status"),
        pytest.param({}, "", {"metadata": {"labels": {"a": "b"}}}, id="label"),
        pytest.param({"finalizers": ["test.example/hold"]}, "", {"metadata": {"finalizers": None}}, id="finalizer"),
    ],
)
async def test_update_does_not_end_the_grace_period_of_a_pod(client, meta, subresource, patch):
    path = await terminating_pod(client, **meta)

    assert (await client.request("PATCH", path + subresource, patch, media=MERGE)).status == 200
    assert (await client.request("GET", path)).status == 200

    await client.request("DELETE", f"{path}?gracePeriodSeconds=0")
    assert (await client.request("GET", path)).status == 404


@pytest.mark.parametrize("policy", ["Foreground", "Orphan"])
async def test_garbage_collector_does_not_end_the_grace_period_of_a_pod(client, policy):
    path = await terminating_pod(client, f"?propagationPolicy={policy}")

    found = await client.until(path, lambda found: "finalizers" not in found.body["metadata"])

    assert found.status == 200


async def test_pod_without_a_grace_period_goes_with_its_last_finalizer(client):
    path = await terminating_pod(client, "?gracePeriodSeconds=0", finalizers=["test.example/hold"])

    await client.request("PATCH", path, {"metadata": {"finalizers": None}}, media=MERGE)

    assert (await client.request("GET", path)).status == 404


async def test_dependent_with_a_wrong_owner_uid_is_collected(client: Client) -> None:
    owner = await client.create(CONFIG_MAPS, config_map("owner"))
    owner["metadata"]["uid"] = "11111111-1111-1111-1111-111111111111"
    await client.create(CONFIG_MAPS, owned_by(owner, "child"))
    await client.until(f"{CONFIG_MAPS}/child", lambda found: found.status == 404)
    assert (await client.request("GET", f"{CONFIG_MAPS}/owner")).status == 200


async def test_dependent_survives_while_one_owner_remains(client: Client) -> None:
    first, second = [await client.create(CONFIG_MAPS, config_map(name)) for name in ("first", "second")]
    child = owned_by(first, "child")
    child["metadata"]["ownerReferences"] += owned_by(second, "child")["metadata"]["ownerReferences"]
    await client.create(CONFIG_MAPS, child)
    await client.request("DELETE", f"{CONFIG_MAPS}/first")
    found = await client.until(
        f"{CONFIG_MAPS}/child", lambda found: len(found.body["metadata"]["ownerReferences"]) == 1
    )
    assert found.body["metadata"]["ownerReferences"][0]["name"] == "second"


async def test_dependent_of_an_unknown_owner_kind_is_kept(client: Client) -> None:
    child = config_map("child")
    child["metadata"]["ownerReferences"] = [{"apiVersion": "no.such/v1", "kind": "None", "name": "x", "uid": "y"}]
    await client.create(CONFIG_MAPS, child)
    await client.create(CONFIG_MAPS, config_map("other"))
    await client.request("DELETE", f"{CONFIG_MAPS}/other")
    assert (await client.request("GET", f"{CONFIG_MAPS}/child")).status == 200


async def test_terminating_namespace_reports_finalizers_and_rejects_creates(client: Client) -> None:
    await client.create("/api/v1/namespaces", {"metadata": {"name": "n"}})
    held = config_map("held")
    held["metadata"]["finalizers"] = ["test.example/hold"]
    await client.create("/api/v1/namespaces/n/configmaps", held)
    await client.request("DELETE", "/api/v1/namespaces/n")
    refused = await client.request("POST", "/api/v1/namespaces/n/configmaps", config_map("new"))
    assert (refused.status, refused.body["details"]["causes"][0]["reason"]) == (403, "NamespaceTerminating")
    found = await client.until("/api/v1/namespaces/n", lambda found: "conditions" in found.body["status"])
    messages = " ".join(item["message"] for item in found.body["status"]["conditions"])
    assert "test.example/hold in 1 resource instances" in messages
    free = {"metadata": {"finalizers": None}}
    await client.request("PATCH", "/api/v1/namespaces/n/configmaps/held", free, media=MERGE)
    await client.until("/api/v1/namespaces/n", lambda found: found.status == 404)


async def test_default_service_account_and_root_ca_are_recreated(client: Client) -> None:
    await client.create("/api/v1/namespaces", {"metadata": {"name": "n"}})
    for path in ("serviceaccounts/default", "configmaps/kube-root-ca.crt"):
        await client.until(f"/api/v1/namespaces/n/{path}", lambda found: found.status == 200)
        before = (await client.request("GET", f"/api/v1/namespaces/n/{path}")).body["metadata"]["uid"]
        await client.request("DELETE", f"/api/v1/namespaces/n/{path}")
        found = await client.until(f"/api/v1/namespaces/n/{path}", lambda found: found.status == 200)
        assert found.body["metadata"]["uid"] != before


async def test_crd_is_served_immediately_and_becomes_established(client: Client) -> None:
    await client.create(CRDS, crd())
    assert (await client.request("GET", THINGS)).status == 200
    found = await client.until(f"{CRDS}/things.example.test", lambda found: found.body["status"].get("conditions"))
    assert {item["type"]: item["status"] for item in found.body["status"]["conditions"]} == {
        "NamesAccepted": "True",
        "Established": "True",
    }


async def test_crd_with_conflicting_names_is_served_once_they_are_free(client: Client) -> None:
    await client.create(CRDS, crd())
    other = crd(plural="others")
    other["spec"]["names"]["kind"] = "Thing"
    await client.create(CRDS, other)
    path = f"{CRDS}/others.example.test"
    found = await client.until(path, lambda found: found.body["status"].get("conditions"))
    accepted = next(item for item in found.body["status"]["conditions"] if item["type"] == "NamesAccepted")
    assert (accepted["status"], accepted["reason"]) == ("False", "ListKindConflict")
    others = "/apis/example.test/v1/others"
    assert (await client.request("GET", others)).status == 404
    await client.request("DELETE", f"{CRDS}/things.example.test")
    await client.until(others, lambda found: found.status == 200)


async def test_crd_deletion_waits_for_its_objects(client: Client) -> None:
    await client.create(CRDS, crd())
    await client.create(THINGS, thing("a", finalizers=["test.example/hold"]))
    begun = (await client.request("DELETE", f"{CRDS}/things.example.test")).body
    assert begun["metadata"]["finalizers"] == ["customresourcecleanup.apiextensions.k8s.io"]
    await client.until(f"{THINGS}/a", lambda found: "deletionTimestamp" in found.body["metadata"])
    await client.request("PATCH", f"{THINGS}/a", {"metadata": {"finalizers": None}}, media=MERGE)
    await client.until(f"{CRDS}/things.example.test", lambda found: found.status == 404)
    assert (await client.request("GET", THINGS)).status == 404


async def test_status_and_spec_are_written_separately(client: Client) -> None:
    await client.create(CRDS, crd())
    result = await client.create(THINGS, {**thing("a"), "status": {"ignored": True}})
    assert "status" not in result
    body = {"metadata": {"labels": {"x": "y"}}, "spec": {"a": 2}, "status": {"ready": True}}
    found = (await client.request("PATCH", f"{THINGS}/a/status", body, media=MERGE)).body
    assert (found["spec"], found["status"], found["metadata"]["generation"]) == ({"a": 1}, {"ready": True}, 1)
    assert "labels" not in found["metadata"]
    found = (await client.request("PATCH", f"{THINGS}/a", body, media=MERGE)).body
    assert (found["spec"], found["metadata"]["generation"]) == ({"a": 2}, 2)


async def test_a_write_that_changes_nothing_keeps_the_version(client: Client) -> None:
    result = await client.create(CONFIG_MAPS, config_map("a", k="v"))
    again = await client.request("PATCH", f"{CONFIG_MAPS}/a", {"data": {"k": "v"}}, media=MERGE)
    assert again.body["metadata"]["resourceVersion"] == result["metadata"]["resourceVersion"]


async def test_event_is_readable_in_both_api_groups(client: Client) -> None:
    event = {
        "metadata": {"name": "e"}, "regarding": {"kind": "Pod", "name": "p", "namespace": "default"}, "note": "hello",
        "reason": "R", "type": "Normal", "action": "A", "eventTime": "2026-01-01T00:00:00.000000Z",
        "reportingController": "test.example/c", "reportingInstance": "c-1",
    }  # fmt: skip
    await client.create("/apis/events.k8s.io/v1/namespaces/default/events", event)
    core = (await client.request("GET", f"{NAMESPACED}/events/e")).body
    assert (core["message"], core["involvedObject"]["name"], core["reportingComponent"]) == (
        "hello",
        "p",
        "test.example/c",
    )
    new = (await client.request("GET", "/apis/events.k8s.io/v1/namespaces/default/events/e")).body
    assert (new["apiVersion"], new["note"], new["regarding"]["name"]) == ("events.k8s.io/v1", "hello", "p")


async def test_events_end_after_an_hour(client: Client) -> None:
    event = {"metadata": {"name": "e"}, "involvedObject": {"namespace": "default"}, "message": "m", "reason": "r"}
    await client.create(f"{NAMESPACED}/events", event)
    api = client.server.api
    assert await Expiry(api).sweep() == 0
    now = api.clock()
    api.clock = lambda: now + timedelta(hours=1, seconds=5)
    assert await Expiry(api).sweep() == 1
    assert (await client.request("GET", f"{NAMESPACED}/events/e")).status == 404


async def test_services_get_unique_cluster_ips(client: Client) -> None:
    """The first 256 addresses are left for users to choose."""

    def service(name: str, **spec: Any) -> dict[str, Any]:
        return {"metadata": {"name": name}, "spec": {"ports": [{"port": 80}], **spec}}

    path = f"{NAMESPACED}/services"
    result = await asyncio.gather(*(client.create(path, service(f"s{number}")) for number in range(20)))
    addresses = {item["spec"]["clusterIP"] for item in result}
    assert len(addresses) == 20
    reserved = {f"127.112.0.{number}" for number in range(256)}
    assert not addresses & reserved
    taken = await client.request("POST", path, service("taken", clusterIP=addresses.pop()))
    assert taken.status == 422
    assert "provided IP is already allocated" in taken.body["message"]
    assert (await client.create(path, service("none", clusterIP="None")))["spec"]["clusterIP"] == "None"


async def test_concurrent_services_share_no_address_or_port(client):
    def create(name, query="", **spec):
        service = {"metadata": {"name": name}, "spec": {"ports": [{"port": 80}], **spec}}
        return client.request("POST", f"{NAMESPACED}/services{query}", service)

    assert (await create("unstored", "?dryRun=All", clusterIP="127.112.0.9")).status == 201
    static = await asyncio.gather(*(create(f"s{number}", clusterIP="127.112.0.9") for number in range(20)))
    exposed = await asyncio.gather(*(create(f"n{number}", type="NodePort") for number in range(20)))

    assert sorted(response.status for response in static) == [201] + [422] * 19
    assert len({response.body["spec"]["ports"][0]["nodePort"] for response in exposed}) == 20


async def test_objects_survive_a_restart(tmp_path: Path) -> None:
    server = Server(tmp_path / "data")
    await server.start()
    client = Client(server, tmp_path)
    await client.create(CRDS, crd())
    await client.create(THINGS, thing("a"))
    await client.session.close()
    await server.stop()
    again = Server(tmp_path / "data")
    await again.start()
    client = Client(again, tmp_path)
    try:
        assert (await client.request("GET", f"{THINGS}/a")).body["spec"] == {"a": 1}
        assert (await client.request("GET", "/apis/rbac.authorization.k8s.io/v1/clusterroles/view")).status == 200
    finally:
        await client.session.close()
        await again.stop()
