"""Send the admission corpus to a server that has Moorage's CRDs and webhooks installed.

Each `tests/cases/*/admission/<case>/given.yaml` yields a `Verdict`: admitted or rejected, with field paths. For both
servers, the suite's HTTPS server runs the product's own webhook code.
"""

import copy
import json
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

from tests.conformance.play import Target, failure
from tests.conformance.raw_client import RawClient, Request, Response
from tests.keystone.folders import plain
from tests.real.process import poll

from moorage.app.systems import ADMISSIONS, KINDS
from moorage.core.meta import JsonObject, ResourceType
from moorage.runtime.install import webhook_configurations
from moorage.runtime.webhook.review import Webhooks

ROOT = Path(__file__).parents[1] / "cases"
FOLDERS = sorted(path.parent for path in ROOT.glob("*/admission/*/given.yaml"))
RECORDED = Path(__file__).parent / "recorded" / "verdicts.json"
UNCHECKED = "conformance.example.test/unchecked"
HOLD = "conformance.example.test/hold"
KIND_BY_FOLDER = {
    "cinder-backend": "CinderBackend",
    "cinder-service": "Cinder",
    "keystone-backend": "KeystoneIdentityBackend",
    "keystone-service": "Keystone",
    "pocketid-api": "PocketIDAPI",
    "pocketid-client": "PocketIDOIDCClient",
    "pocketid-instance": "PocketIDInstance",
    "pocketid-user": "PocketIDUser",
    "pocketid-usergroup": "PocketIDUserGroup",
}
CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
HOOKS = "/apis/admissionregistration.k8s.io/v1"


@dataclass(frozen=True)
class Verdict:
    """A server's admission result for one object."""

    status: int
    fields: tuple[str, ...]
    message: str


def name_of(folder: Path) -> str:
    """`<kind>/<case>`."""
    return f"{folder.parent.parent.name}/{folder.name}"


class AdmissionServer:
    """An API server with Moorage's CRDs and webhooks installed."""

    def __init__(self, target: Target) -> None:
        self.target, self.client = target, RawClient(target.access)
        self._resources = {kind.kind: kind.resource for kind in KINDS}

    def send(self, method: str, path: str, body: Any = None) -> Response:
        """Send a request as the administrator."""
        data = None if body is None else json.dumps(body).encode()
        return self.client.send(Request(method, path, {"Content-Type": "application/json"}, data))

    def must(self, method: str, path: str, body: Any = None) -> Response:
        """Send a request, and assert that it succeeds."""
        response = self.send(method, path, body)
        assert response.status < 300, f"{self.target.name}: {method} {path}: {response.status} {response.text}"
        return response

    def siblings(
        self, resource: ResourceType, namespace: str, _shared: Collection[str] | None = None
    ) -> Sequence[JsonObject]:
        """List the namespace's other objects for the webhook, over a separate connection to the same server."""
        client = RawClient(self.target.access)
        try:
            return list(client.send(Request("GET", resource.path(namespace), {})).body["items"])
        finally:
            client.close()

    def is_served(self) -> bool:
        """Whether every kind can be listed. An established kind returns 429 until its watch cache is filled."""
        return all(self.send("GET", resource.path("default")).status == 200 for resource in self._resources.values())

    def install(self) -> None:
        """Install the CRDs and webhooks, and wait until both are active."""
        for kind in KINDS:
            self.must("POST", CRDS, kind.crd())
        poll(self.is_served, what="kinds served")
        self.target.hooks.programs.update(Webhooks(ADMISSIONS, self.siblings).responders())
        client_config = {"url": self.target.hooks.url, "caBundle": self.target.hooks.authority.bundle}
        for configuration in webhook_configurations(ADMISSIONS, client_config):
            for hook in configuration["webhooks"]:
                hook["objectSelector"] = {"matchExpressions": [{"key": UNCHECKED, "operator": "DoesNotExist"}]}
            self.must("POST", f"{HOOKS}/{configuration['kind'].lower()}s", configuration)
        poll(self._webhooks_active, what="webhooks active")

    def _webhooks_active(self) -> bool:
        """Check that the validating webhook has rejected a request and the mutating webhook has been called."""
        probe = copy.deepcopy(_refused_by_webhook())
        probe["metadata"] = {"name": probe["metadata"]["name"], "namespace": "default"}
        path = self._resources[probe["kind"]].path("default") + "?dryRun=All"
        (mutating,) = (item.mutate_path.strip("/") for item in ADMISSIONS if item.kind.kind == probe["kind"])
        return self.send("POST", path, probe).status == 422 and bool(self.target.hooks.received.pop(mutating, None))

    def remove(self) -> None:
        """Remove the webhooks and CRDs."""
        for configuration in webhook_configurations(ADMISSIONS):
            self.send("DELETE", f"{HOOKS}/{configuration['kind'].lower()}s/{configuration['metadata']['name']}")
        for kind in KINDS:
            self.send("DELETE", f"{CRDS}/{kind.crd()['metadata']['name']}")
        self.target.hooks.programs.clear()
        self.client.close()

    def submit(self, folder: Path) -> Verdict:
        """Store the case's siblings and old object without admission, send its object, then remove everything."""
        given = plain(folder / "given.yaml")
        resource = self._resources[KIND_BY_FOLDER[folder.parent.parent.name]]
        stored = [*given.get("siblings", []), *([given["old"]] if "old" in given else [])]
        if "old" in given and "deletionTimestamp" in given["object"].get("metadata", {}):
            given["old"]["metadata"]["deletionTimestamp"] = given["object"]["metadata"]["deletionTimestamp"]
        namespaces = set()
        try:
            for item in [_with_defaults(item, resource) for item in stored]:
                namespaces.add(self._ensure_namespace(item))
                self._store_unchecked(item, resource)
            item = _with_defaults(given["object"], resource)
            namespaces.add(self._ensure_namespace(item))
            return _verdict(self._send(item, resource, replaces="old" in given))
        finally:
            for namespace in namespaces:
                self._empty(namespace, resource)

    def _empty(self, namespace: str, resource: ResourceType) -> None:
        self.must("DELETE", resource.path(namespace))
        for item in self.must("GET", resource.path(namespace)).body["items"]:
            patch = {"metadata": {"finalizers": None}}
            headers = {"Content-Type": "application/merge-patch+json"}
            path = resource.path(namespace, item["metadata"]["name"])
            self.client.send(Request("PATCH", path, headers, json.dumps(patch).encode()))

    def _ensure_namespace(self, item: JsonObject) -> str:
        namespace = str(item["metadata"]["namespace"])
        self.send(
            "POST", "/api/v1/namespaces", {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}}
        )
        return namespace

    def _store_unchecked(self, item: JsonObject, resource: ResourceType) -> None:
        item["metadata"].setdefault("labels", {})[UNCHECKED] = ""
        if deleted := item["metadata"].pop("deletionTimestamp", None):
            item["metadata"].setdefault("finalizers", []).append(HOLD)
        path = resource.path(item["metadata"]["namespace"])
        created = self.must("POST", path, item).body
        if "status" in item:
            self.must("PUT", f"{path}/{item['metadata']['name']}/status", created | {"status": item["status"]})
        if deleted:  # clients cannot set deletionTimestamp, so the object is deleted and held
            self.must("DELETE", f"{path}/{item['metadata']['name']}")

    def _send(self, item: JsonObject, resource: ResourceType, *, replaces: bool) -> Response:
        path = resource.path(item["metadata"]["namespace"])
        if not replaces:
            return self.send("POST", path, item)
        path = f"{path}/{item['metadata']['name']}"
        stored = self.must("GET", path).body["metadata"]
        item["metadata"]["resourceVersion"] = stored["resourceVersion"]
        if "deletionTimestamp" in stored:
            item["metadata"] |= {name: stored[name] for name in ("deletionTimestamp", "finalizers")}
        return self.send("PUT", path, item)


def _with_defaults(item: JsonObject, resource: ResourceType) -> JsonObject:
    """A copy with the kind and namespace that short cases leave out."""
    item = dict[str, Any](apiVersion=resource.api_version, kind=resource.kind) | copy.deepcopy(item)
    item["metadata"] = {"name": "judged", "namespace": "judged"} | item.get("metadata", {})
    return item


def _refused_by_webhook() -> JsonObject:
    """Find an object in the corpus that passes the schema and that only the webhook refuses."""
    for folder in FOLDERS:
        given = plain(folder / "given.yaml")
        want = plain(folder / "want" / "verdict.yaml")
        if want["refusedBy"] == "webhook" and not {"siblings", "old"} & given.keys():
            return dict(given["object"])
    raise AssertionError("the corpus has no such object")


def _verdict(response: Response) -> Verdict:
    body = response.body if isinstance(response.body, dict) else {}
    if response.status < 300:
        return Verdict(response.status, (), "")
    facets = failure(body)
    return Verdict(response.status, tuple(sorted({field for field, _ in facets["causes"]})), facets["message"])


@contextmanager
def with_admission(target: Target, server: type[AdmissionServer] = AdmissionServer) -> Iterator[AdmissionServer]:
    """Install Moorage's CRDs and webhooks for the duration of the block."""
    session = server(target)
    try:
        session.install()
        yield session
    finally:
        session.remove()


@cache
def recorded() -> dict[str, Verdict]:
    """The real server's recorded verdicts, shared by about a thousand tests."""
    found = json.loads(RECORDED.read_text())
    return {name: Verdict(item["status"], tuple(item["fields"]), item["message"]) for name, item in found.items()}


def record(verdicts: dict[str, Verdict]) -> None:
    """Save the real server's verdicts."""
    shown = {name: {"status": v.status, "fields": list(v.fields), "message": v.message} for name, v in verdicts.items()}
    RECORDED.parent.mkdir(exist_ok=True)
    RECORDED.write_text(json.dumps(shown, indent=1, sort_keys=True, ensure_ascii=False) + "\n")
    recorded.cache_clear()
