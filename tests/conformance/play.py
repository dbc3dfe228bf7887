"""Run one case against one server and return a normalised `Record` per step. Comparison happens elsewhere."""

import http.client
import json
import os
import re
import subprocess
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from tests.conformance.hooks import HookServer
from tests.conformance.normalise import Normaliser
from tests.conformance.raw_client import Access, RawClient, Request, Response, Stream
from tests.conformance.scenario import PLACES, Case, Place, Step, fill

PATCHES = {
    "MERGE": "application/merge-patch+json",
    "JSON": "application/json-patch+json",
    "STRATEGIC": "application/strategic-merge-patch+json",
    "APPLY": "application/apply-patch+yaml",
}
TIMEOUT = 25.0
KUBECTL = Path("/usr/bin/kubectl")


@dataclass(frozen=True)
class Target:
    """A server under test and its webhook server.

    `cached` means that it has a watch cache, which lags behind its store.
    """

    name: str
    access: Access
    kubeconfig: Path
    hooks: HookServer
    cached: bool = False


@dataclass(frozen=True)
class Record:
    """The normalised result of one step: the facets to compare."""

    step: str
    facets: Mapping[str, Any]


class SetupFailed(Exception):
    """The server rejected a case's setup."""


class Player:
    """Runs one case on one server."""

    def __init__(self, case: Case, target: Target) -> None:
        self.case, self.target, self.client = case, target, RawClient(target.access)
        self.places: dict[str, Place] = dict(PLACES)
        self.streams: dict[str, Stream] = {}
        hooks = target.hooks
        self.variables: dict[str, Any] = {
            "ns": case.namespace,
            "group": case.group,
            "hook": f"{hooks.url}/{case.namespace}",
            "foreignhook": f"{hooks.foreign_url}/{case.namespace}",
            "ca": hooks.authority.bundle,
        }
        self.normal = Normaliser(
            {hooks.url: "<hooks>", hooks.foreign_url: "<foreign hooks>", hooks.authority.bundle: "<ca>"}
            | {target.access.url: "<server>", target.access.url.removeprefix("https://"): "<server>"}
        )
        self._created: list[str] = []

    def play(self) -> Iterator[Record]:
        """Create the case's namespace and CRDs, run its steps, then remove its cluster-scoped objects."""
        try:
            self._prepare()
            for step in self.case.steps:
                yield Record(step.name, self._try_step(Step(step.name, fill(dict(step.options), self.variables))))
        finally:
            for stream in self.streams.values():
                stream.close()
            for path in reversed(self._created):
                self.client.send(Request("DELETE", path, {}))
            self.client.close()

    # -- before the steps -------------------------------------------------------------------------

    def _prepare(self) -> None:
        namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": self.case.namespace}}
        self._must("POST", "/api/v1/namespaces", namespace)
        for path in ("configmaps/kube-root-ca.crt", "serviceaccounts/default"):
            self._until(Request("GET", f"/api/v1/namespaces/{self.case.namespace}/{path}", {}), {"status": 200})
        for name, hook in self.case.hooks.items():
            path = f"{self.case.namespace}/{name}"
            self.target.hooks.hooks[path] = fill(hook, self.variables)
            self.target.hooks.received.pop(path, None)
        for crd in self.case.crds:
            self._install(fill(dict(crd), self.variables))

    def _must(self, method: str, path: str, body: Any) -> None:
        response = self.client.send(
            Request(method, path, {"Content-Type": "application/json"}, json.dumps(body).encode())
        )
        if response.status >= 300:
            raise SetupFailed(f"{self.target.name}: {self.case.id}: {method} {path}: {response.status} {response.text}")

    def _install(self, options: dict[str, Any]) -> None:
        manifest = definition(self.case.group, options)
        spec = manifest["spec"]
        self._must("POST", f"{PLACES['customresourcedefinitions'].prefix}/customresourcedefinitions", manifest)
        self._created.append(
            f"{PLACES['customresourcedefinitions'].prefix}/customresourcedefinitions/{manifest['metadata']['name']}"
        )
        version = spec["versions"][0]["name"]
        plural = spec["names"]["plural"]
        place = Place(f"/apis/{spec['group']}/{version}", spec["names"]["kind"], spec["scope"] == "Namespaced")
        self.places[plural] = place
        self._until(Request("GET", place.path(self.case.namespace, plural), {}), {"status": 200})

    def _until(self, request: Request, expected: Mapping[str, Any]) -> Response:
        deadline = time.monotonic() + TIMEOUT
        while True:
            response = self.client.send(request)
            if all(_holds(response, path, value) for path, value in expected.items()) or time.monotonic() > deadline:
                return response
            time.sleep(0.05)

    # -- one step ---------------------------------------------------------------------------------

    def _try_step(self, step: Step) -> dict[str, Any]:
        """Treat a dropped connection or a timeout as a result."""
        try:
            return self._step(step)
        except (http.client.HTTPException, OSError, subprocess.TimeoutExpired) as error:
            return {"status": 0, "message": f"no answer: {type(error).__name__}"}
        except KeyError as error:
            return {"status": 0, "message": f"cannot be played: {error}"}

    def _step(self, step: Step) -> dict[str, Any]:
        if "read" in step.options:
            expected = step.get("events", 1)
            events = self.streams[step.options["read"]].events(None if expected == "close" else int(expected))
            return {"events": self.normal.tree(_pick(events, step))}
        if "hook" in step.options:
            received = self.target.hooks.received.pop(f"{self.case.namespace}/{step.options['hook']}", [])
            return {"object": self.normal.tree(_pick(received, step))}
        if "kubectl" in step.options:
            return self._kubectl(step)
        return self._request_step(step)

    def _kubectl(self, step: Step) -> dict[str, Any]:
        arguments = step.options["kubectl"]
        words = arguments.split() if isinstance(arguments, str) else [str(word) for word in arguments]
        command = [str(KUBECTL), "--kubeconfig", str(self.target.kubeconfig), "-n", self.case.namespace, *words]
        home = self.target.kubeconfig.parent / "kubectl-home"
        done = subprocess.run(
            command,
            input=step.get("input", ""),
            capture_output=True,
            text=True,
            timeout=60,
            env=os.environ | {"HOME": str(home), "KUBECTL_EXPLAIN_OPENAPIV3": "true"},
        )
        return {
            "exit": done.returncode,
            "output": self.normal.terminal(done.stdout),
            "errors": self.normal.terminal(done.stderr),
        }

    def _request_step(self, step: Step) -> dict[str, Any]:
        request = self._request(step)
        if "watch" in step.options:
            opened = self.client.open(request)
            if isinstance(opened, Response):
                return self._facets(opened, step)
            self.streams[step.options["watch"]] = opened
            return {"status": 200}
        if self.target.cached and request.method in {"PUT", "PATCH", "DELETE"}:
            self._await_cache(request.path.partition("?")[0])
        response = (
            self._until(request, step.options["until"]) if "until" in step.options else self._send_with_retry(request)
        )
        for name, path in (step.get("save") or {}).items():
            self.variables[name] = _at(response.body, path)
        return self._facets(response, step)

    def _await_cache(self, path: str) -> None:
        """Wait until the watch cache matches storage for this object, including its absence.

        kube-apiserver tries a change on its cached copy first, and retries on the stored one if they differ. The first
        attempt still calls webhooks and adds warnings to the response.
        """

        def version(query: str) -> object:
            body = self.client.send(Request("GET", path + query, {})).body
            return _at(body, "metadata.uid") and _at(body, "metadata.resourceVersion")

        deadline = time.monotonic() + TIMEOUT
        while version("?resourceVersion=0") != version(""):
            if time.monotonic() > deadline:
                raise TimeoutError(path)

    def _send_with_retry(self, request: Request) -> Response:
        """Retry on 429, which the server returns while it reloads a changed CRD."""
        response = self.client.send(request)
        return self._until(request, {"retried": True}) if response.status == 429 else response

    def _facets(self, response: Response, step: Step) -> dict[str, Any]:
        body = response.body
        facets: dict[str, Any] = {"status": response.status, "type": response.content_type}
        if response.warnings:
            facets["warnings"] = sorted(self.normal.text(warning) for warning in response.warnings)
        for name in ("retry-after", "allow", "www-authenticate", "location"):
            if name in response.headers:
                facets[name] = self.normal.text(response.headers[name])
        if isinstance(body, list) and "watch=" in self._request(step).path:
            return facets | {"events": self.normal.tree(_pick(body, step))}
        if isinstance(body, dict) and body.get("kind") == "Status" and body.get("status") == "Failure":
            return facets | failure(self.normal.tree(body))
        return facets | {"object": self.normal.tree(_pick(body, step))}

    def _request(self, step: Step) -> Request:
        verb, where = step.options["do"].split(" ", 1)
        path, _, query = where.partition("?")
        body, headers = step.get("body"), {}
        plural, *rest = path.split("/")
        place = self.places.get(plural)
        if not path.startswith("/"):
            if place is None:
                raise KeyError(f"{self.case.id}: {step.name}: unknown plural {plural}")
            if isinstance(body, dict) and not step.get("exact") and verb in {"CREATE", "POST", "PUT", "APPLY"}:
                body = _complete(body, place, "" if verb == "POST" else (rest[0] if rest else ""))
            namespace = step.get("namespace", self.case.namespace)
            path = place.path(namespace, plural if verb == "CREATE" else path)
        if verb in {"CREATE", "POST"} and place and not place.namespaced and isinstance(body, dict):
            self._remember(place, plural, body)
        if verb == "APPLY":
            query = "&".join(filter(None, [query, self._manager(step)]))
        self.normal.expect(body, step.get("raw", ""))
        if body is not None or "raw" in step.options:
            headers["Content-Type"] = step.get("type", PATCHES.get(verb, "application/json"))
        headers |= self._identity(step) | step.get("headers", {})
        for target, size in (step.get("big") or {}).items():
            _set(body, target, "x" * size)
        raw = (
            step.options["raw"].encode()
            if "raw" in step.options
            else (json.dumps(body).encode() if body is not None else None)
        )
        method = "POST" if verb == "CREATE" else ("PATCH" if verb in PATCHES else verb)
        token = step.options.get("token", "")
        return Request(method, path + (f"?{query}" if query else ""), headers, raw, None if token == "none" else token)

    def _remember(self, place: Place, plural: str, body: dict[str, Any]) -> None:
        name = body.get("metadata", {}).get("name")
        if name and plural not in {"namespaces"} and isinstance(name, str) and "/" not in name and " " not in name:
            path = f"{place.prefix}/{plural}/{name}"
            if path not in self._created and name.isascii() and name.isprintable():
                self._created.append(path)
        if plural == "customresourcedefinitions":
            self._learn_kind(body)

    def _learn_kind(self, body: dict[str, Any]) -> None:
        spec = body.get("spec") or {}
        names, versions = spec.get("names") or {}, spec.get("versions") or [{}]
        if names.get("plural") and spec.get("group") and versions[0].get("name"):
            prefix = f"/apis/{spec['group']}/{versions[0]['name']}"
            self.places[names["plural"]] = Place(prefix, names.get("kind", ""), spec.get("scope") == "Namespaced")

    def _manager(self, step: Step) -> str:
        query: dict[str, str] = {}
        if (manager := step.get("manager", "one")) is not None:
            query["fieldManager"] = manager
        if "force" in step.options:
            query["force"] = str(step.options["force"]).lower()
        return urlencode(query)

    @staticmethod
    def _identity(step: Step) -> dict[str, Any]:
        headers: dict[str, Any] = {}
        if "as" in step.options:
            headers["Impersonate-User"] = step.options["as"]
        if "groups" in step.options:
            headers["Impersonate-Group"] = list(step.options["groups"])
        return headers


def transcript(case: Case, target: Target) -> list[Record]:
    """Run all steps of a case. If setup fails, return a single record of the failure."""
    try:
        return list(Player(case, target).play())
    except SetupFailed as error:
        return [Record("before the first step", {"status": 0, "message": str(error)})]


def definition(group: str, options: dict[str, Any]) -> dict[str, Any]:
    """Expand a scenario's short form into a CustomResourceDefinition."""
    kind = options.get("kind", "Thing")
    plural = options.get("plural", kind.lower() + "s")
    subresources = {key: options[key] for key in ("status", "scale") if key in options}
    version: dict[str, Any] = {"name": options.get("version", "v1"), "served": True, "storage": True}
    version["schema"] = {"openAPIV3Schema": options.get("schema", {"type": "object"})}
    if subresources:
        version["subresources"] = subresources
    for ours, theirs in (("columns", "additionalPrinterColumns"), ("selectable", "selectableFields")):
        if ours in options:
            version[theirs] = options[ours]
    names: dict[str, Any] = {"kind": kind, "plural": plural, "singular": kind.lower(), "listKind": f"{kind}List"}
    names |= {"shortNames": options["short"]} if "short" in options else {}
    names |= {"categories": options["categories"]} if "categories" in options else {}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.{group}"},
        "spec": {"group": group, "names": names, "scope": options.get("scope", "Namespaced"), "versions": [version]},
    }


_OBJECT = re.compile(r'"\{(?=\\"apiVersion\\").*\}"')
"""An object embedded in a message, which the server prints with its resource version."""


def failure(status: Mapping[str, Any]) -> dict[str, Any]:
    """The facets of a failure Status. Causes are sorted and removed from the message because Go orders them randomly."""
    details = dict(status.get("details") or {})
    causes = details.pop("causes", None) or []
    message = str(status.get("message", ""))
    for cause in causes:
        cause["message"] = _OBJECT.sub("<object>", str(cause.get("message")))
    message = _OBJECT.sub("<object>", message)
    shown = {f"{cause.get('field')}: {cause.get('message')}" for cause in causes}
    if len(causes) > 1 and "[" in message and all(text in message for text in shown):
        message = message[: message.index("[")] + "[<causes>]"
    return {
        "code": status.get("code"),
        "reason": status.get("reason", ""),
        "message": message,
        "details": details,
        "causes": sorted([cause.get("field", ""), cause.get("reason", "")] for cause in causes),
        "cause messages": sorted(str(cause.get("message")) for cause in causes),
    }


def _complete(body: dict[str, Any], place: Place, name: str) -> dict[str, Any]:
    head = {"apiVersion": place.api_version, "kind": place.kind}
    metadata = ({"name": name} if name else {}) | (body.get("metadata") or {})
    return head | body | {"metadata": metadata}


def _set(body: Any, path: str, value: str) -> None:
    *parents, last = path.split(".")
    for part in parents:
        body = body.setdefault(part, {})
    body[last] = value


def _at(body: Any, path: str) -> Any:
    for part in path.split(".") if path else []:
        if isinstance(body, list):
            body = body[int(part)] if part.isdigit() and int(part) < len(body) else None
        elif isinstance(body, dict):
            body = body.get(part.replace("~1", "."))
        else:
            return None
    return body


def _pick(body: Any, step: Step) -> Any:
    """Select the part of a body that the step's `at` and `only` options name."""
    if "at" in step.options:
        expected = step.options["at"]
        body = {str(p): _at(body, str(p)) for p in expected} if isinstance(expected, list) else _at(body, expected)
    if "only" in step.options:
        only = step.options["only"]
        members = [item for item in _at(body, only.get("path", "")) or [] if item.get(only["key"]) in only["values"]]
        body = sorted(members, key=lambda item: str(item[only["key"]]))
    if step.get("sorted"):
        body = sorted(body or [], key=lambda item: json.dumps(item, sort_keys=True))
    return body


def _holds(response: Response, path: str, value: Any) -> bool:
    if path == "retried":
        return response.status != 429
    if path == "says":
        return str(value) in response.text
    if path == "warns":
        return any(str(value) in warning for warning in response.warnings)
    if path == "status":
        return response.status in (value if isinstance(value, list) else [value])
    return bool(_at(response.body, path) == value)
