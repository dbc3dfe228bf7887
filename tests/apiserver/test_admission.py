"""Admission webhooks, in process and over HTTPS: failure policy, dry run and selectors."""

import base64
import json
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from tests.apiserver.conftest import CONFIG_MAPS, Client, config_map

from moorage.apiserver.server import Server
from moorage.core.errors import ExternalError

CONFIGURATIONS = "/apis/admissionregistration.k8s.io/v1"
RULE = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"]}


async def refuse_bad(review: dict[str, Any]) -> dict[str, Any]:
    """Deny objects named "bad", and always add a warning."""
    request = review["request"]
    allowed = request["object"]["metadata"]["name"] != "bad"
    response = {"uid": request["uid"], "allowed": allowed, "warnings": ["seen"]}
    if not allowed:
        response["status"] = {"message": "bad is bad", "code": 422, "reason": "Invalid"}
    return {"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response}


async def add_label(review: dict[str, Any]) -> dict[str, Any]:
    patch = [{"op": "add", "path": "/metadata/labels", "value": {"added": "yes"}}]
    response = {
        "uid": review["request"]["uid"],
        "allowed": True,
        "patchType": "JSONPatch",
        "patch": base64.b64encode(json.dumps(patch).encode()).decode(),
    }
    return {"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response}


async def not_started(_review: dict[str, Any]) -> dict[str, Any]:
    """Fail like an in-process webhook whose operator has not started."""
    raise ExternalError("admission", "the operator has not started yet", "Try again in a moment")


@pytest.fixture
async def client(tmp_path: Path) -> AsyncIterator[Client]:
    server = Server(tmp_path / "data", in_process={"/validate": refuse_bad, "/mutate": add_label, "/late": not_started})
    await server.start()
    client = Client(server, tmp_path)
    yield client
    await client.session.close()
    await server.stop()


async def register(client: Client, kind: str, path: str, **more: Any) -> None:
    service = {"namespace": "moorage-system", "name": "moorage-webhook", "path": path}
    webhook = {
        "name": f"{path.strip('/')}.moorage.internal",
        "clientConfig": {"service": service},
        "rules": [RULE],
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
        **more,
    }
    body = {"metadata": {"name": path.strip("/")}, "webhooks": [webhook]}
    await client.create(f"{CONFIGURATIONS}/{kind}webhookconfigurations", body)


async def test_denial_names_the_webhook_and_keeps_its_code(client: Client) -> None:
    await register(client, "validating", "/validate")
    response = await client.request("POST", CONFIG_MAPS, config_map("bad"))
    assert (response.status, response.body["reason"]) == (422, "Invalid")
    assert response.body["message"] == 'admission webhook "validate.moorage.internal" denied the request: bad is bad'
    good = await client.request("POST", CONFIG_MAPS, config_map("good"))
    assert good.status == 201
    assert good.headers["Warning"] == '299 - "seen"'


async def test_mutations_are_stored(client: Client) -> None:
    await register(client, "mutating", "/mutate")
    assert (await client.create(CONFIG_MAPS, config_map("a")))["metadata"]["labels"] == {"added": "yes"}


@pytest.mark.parametrize(("policy", "status"), [("Fail", 500), ("Ignore", 201)])
async def test_unreachable_webhook_follows_its_failure_policy(client: Client, policy: str, status: int) -> None:
    url = {"url": "https://127.0.0.1:1/validate"}
    await register(client, "validating", "/validate", clientConfig=url, failurePolicy=policy, timeoutSeconds=2)
    response = await client.request("POST", CONFIG_MAPS, config_map("a"))
    assert response.status == status
    if status == 500:
        assert 'failed calling webhook "validate.moorage.internal"' in response.body["message"]


async def test_unstarted_operator_is_reported_as_a_failed_webhook_call(client: Client) -> None:
    await register(client, "validating", "/late")
    response = await client.request("POST", CONFIG_MAPS, config_map("a"))
    assert response.status == 500
    message = "admission: the operator has not started yet. Try again in a moment"
    assert (
        response.body["message"]
        == f'Internal error occurred: failed calling webhook "late.moorage.internal": failed to call webhook: {message}'
    )


async def test_match_conditions_and_selectors_skip_the_webhook(client: Client) -> None:
    conditions = [{"name": "not-bad", "expression": "object.metadata.name != 'bad'"}]
    await register(client, "validating", "/validate", matchConditions=conditions)
    assert (await client.request("POST", CONFIG_MAPS, config_map("bad"))).status == 201
    await client.request("DELETE", f"{CONFIGURATIONS}/validatingwebhookconfigurations/validate")
    await register(client, "validating", "/validate", objectSelector={"matchLabels": {"checked": "yes"}})
    await client.request("DELETE", f"{CONFIG_MAPS}/bad")
    assert (await client.request("POST", CONFIG_MAPS, config_map("bad"))).status == 201


async def test_dry_run_is_allowed_with_side_effects_none_on_dry_run(client: Client) -> None:
    await register(client, "validating", "/validate", sideEffects="NoneOnDryRun")
    assert (await client.request("POST", f"{CONFIG_MAPS}?dryRun=All", config_map("good"))).status == 201
    assert (await client.request("GET", f"{CONFIG_MAPS}/good")).status == 404
