"""Golden-file tests of the next plan or report, from tests/cases/pocketid-instance/decide.

Each case lists how it differs from a healthy instance: `spec`, `status` and `annotations`, missing children in
`without`, edits to live children by `Kind/name` in `change`, users' Secrets in `sources`, and the server's version or
error in `look`.
"""

import base64
import copy
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
from tests.keystone import folders
from tests.keystone.folders import CASES
from tests.pocketid.admission import complete

from moorage.core.outcome import Done, Failed, Outcome, Stalled, Waiting
from moorage.core.secret import SecretText
from moorage.pocketid.instance.admission import ADMISSION
from moorage.pocketid.instance.decide import decide
from moorage.pocketid.instance.report import report
from moorage.pocketid.instance.state import (
    CreateEncryptionKey,
    FailureKind,
    GenerateApiKey,
    InstanceState,
    Plan,
    ProbeFailure,
    WorkloadState,
    WriteChild,
)
from moorage.pocketid.instance.workload import pods, render
from moorage.pocketid.instance.workload.environment import secrets
from moorage.pocketid.rest.version import Version
from moorage.pocketid.types.instance import KIND, PocketIDInstance
from moorage.runtime.children import Ensure, Refusal, Remove

KEY, API = "the-encryption-key-of-the-case", "the-api-key-of-the-case-of-length"
SPEC = {"encryptionKey": {"value": KEY}, "image": "pocket-id:v2.14.0", "appUrl": "https://id.example.org"}
NOW = datetime(2026, 11, 30, 12, tzinfo=UTC)
RUNS = {"observedGeneration": 1, "replicas": 1, "updatedReplicas": 1, "readyReplicas": 1}


def instance(case: dict[str, Any]) -> PocketIDInstance:
    """The declared instance with its status."""
    spec = {key: value for key, value in {**SPEC, **case.get("spec", {})}.items() if value is not None}
    meta = {"name": "main", "namespace": "pocket-id", "uid": "the-uid", "generation": 1} | case.get("metadata", {})
    meta["annotations"] = case.get("annotations", {})
    body = {"apiVersion": KIND.resource.api_version, "kind": KIND.kind, "metadata": meta, "spec": spec}
    return KIND.parse({**complete(ADMISSION, body), "status": case.get("status", {})})


def snapshot(case: dict[str, Any]) -> InstanceState:
    """Build the observed state of a case."""
    found = instance(case)
    provided = case.get("sources", {})
    sources = {name: {"data": {key: _encoded(text) for key, text in data.items()}} for name, data in provided.items()}
    values = secrets(found.spec, lambda secret, key: provided.get(secret, {}).get(key, ""))
    keys = pods.Keys(SecretText(KEY), SecretText(API), values)
    created = [
        render.encryption_key(found, SecretText(KEY)),
        render.api_key(found, SecretText(API)),
        render.settings(found, values),
        render.volume_claim(found),
        render.service(found),
        {**render.workload(found, found.spec.image or "", keys), "status": RUNS},
    ]
    live = {}
    for item in [copy.deepcopy(item) for item in created if item is not None]:
        item["metadata"]["generation"] = 1
        name = f"{item['kind']}/{item['metadata']['name']}"
        _merge(item, case.get("change", {}).get(name, {}))
        if name not in case.get("without", ()):
            live[item["kind"], item["metadata"]["name"]] = item
    workload = WorkloadState(found.spec.image or "", live, sources, case.get("trouble", ""))
    return InstanceState(
        found,
        render.address(found),
        "",
        _probe_result(case.get("look", "2.14.0")),
        120.0,
        NOW,
        _with_refusal(workload, case),
        has_users=True,
    )


def _encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def _merge(item: dict[str, Any], change: dict[str, Any]) -> None:
    for key, value in change.items():
        if isinstance(value, dict) and isinstance(item.get(key), dict):
            _merge(item[key], value)
        else:
            item[key] = value


def _probe_result(text: str | None) -> Version | ProbeFailure | None:
    if text is None:
        return None
    return Version.of(text) if text[0].isdigit() else ProbeFailure(FailureKind.UNREACHABLE, text)


def _with_refusal(workload: WorkloadState, case: dict[str, Any]) -> WorkloadState:
    refusal = case.get("refused")
    return replace(workload, refusal=Refusal(*refusal)) if refusal else workload


def settle(state: InstanceState) -> tuple[InstanceState, Plan | Outcome]:
    """Return the first decision that would change something, skipping children that are already up to date."""
    for _ in range(20):
        decision = decide(state)
        workload = state.deployed
        if not isinstance(decision, WriteChild) or not isinstance(decision.action, Ensure) or workload is None:
            return state, decision
        kind, name = decision.action.manifest["kind"], decision.action.manifest["metadata"]["name"]
        live = workload.child(kind, name)
        if live is None or any(
            live.get(part) != decision.action.manifest.get(part) for part in ("spec", "data", "immutable")
        ):
            return state, decision
        state = replace(state, deployed=workload.after(decision.step, kind, name, live))
    raise AssertionError("no end")


def summarize(state: InstanceState, decision: Plan | Outcome) -> dict[str, Any]:
    """Summarize a decision for the golden file."""
    match decision:
        case CreateEncryptionKey(key):
            return {"plan": "MakeEncryptionKey", "key": "given" if key is not None else "fresh"}
        case GenerateApiKey(live):
            return {"plan": "MakeApiKey", "replaces": live is not None}
        case WriteChild(step, Ensure(_, manifest) | Remove(_, manifest) as action):
            name = f"{manifest['kind']}/{manifest['metadata']['name']}"
            return {"plan": type(action).__name__, "step": step, "object": name}
        case Done() | Waiting() | Stalled() | Failed():
            result = report(state, decision)
            return {
                "outcome": type(decision).__name__,
                "after": getattr(decision, "after", None),
                "ready": [f"{item.status} {item.reason}: {item.message}" for item in result.conditions],
                "status": result.status,
                "events": [f"{item.type} {item.reason}: {item.message}" for item in result.events],
            }


@pytest.mark.parametrize("folder", folders.cases(CASES / "pocketid-instance" / "decide"))
def test_decide_and_report(folder: Path, update_cases: bool) -> None:
    """Also check that the decision contains no key."""
    got = folders.text(summarize(*settle(snapshot(folders.plain(folder / "given.yaml")))))
    assert [text for text in (KEY, API, "hunter2") if text in got] == []
    folders.compare(folder, {"answer.yaml": got}, update=update_cases)
