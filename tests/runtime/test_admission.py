"""Admission webhooks: AdmissionReview responses, HTTP handling and certificates."""

import asyncio
import base64
import io
import json
import ssl
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from cryptography.hazmat.primitives.serialization import (
    BestAvailableEncryption,
    Encoding,
    PrivateFormat,
    load_pem_private_key,
)
from tests.waiting import until

from moorage.core.meta import JsonObject, Key, ResourceType
from moorage.http.certificates import Pair, create_authority, issue
from moorage.kube.client import Client
from moorage.kube.errors import ApiError, Invalid
from moorage.kube.resources import MUTATING_WEBHOOKS, SECRETS, VALIDATING_WEBHOOKS
from moorage.runtime.webhook.handler import BODY_LIMIT, serve
from moorage.runtime.webhook.review import Webhooks
from moorage.runtime.webhook.server import AdmissionServer, Files, SelfManagedCA, WebhookLocation
from moorage.schema.review import Admission, Review, Verdict

from .webhooks import (
    ADMISSION,
    MUTATE,
    VALIDATE,
    colored_widget,
    configuration,
    default,
    review,
    session_trusting,
    write_certificate,
)
from .widget import KIND, widget

NOW = datetime(2026, 11, 30, tzinfo=UTC)


def call_webhook(path: str, body: JsonObject, siblings: tuple[JsonObject, ...] = ()) -> JsonObject:
    webhooks = Webhooks([ADMISSION], lambda _rt, _namespace, _shared=None: siblings, lambda: NOW)
    response: JsonObject = webhooks.responders()[path](body)["response"]
    return response


def test_all_violations_are_reported_in_kubernetes_format() -> None:
    status = call_webhook(VALIDATE, review(widget("w", "bad")))["status"]
    assert status["message"] == (
        'Widget.test.moorage.internal "w" is invalid: '
        '[spec.text: Invalid value: "bad": must not be bad, spec.color: Required value: a color is needed]'
    )
    assert (status["code"], status["reason"]) == (422, "Invalid")
    assert [cause["field"] for cause in status["details"]["causes"]] == ["spec.text", "spec.color"]


def test_single_violation_has_no_brackets() -> None:
    status = call_webhook(VALIDATE, review(colored_widget("w", "bad")))["status"]
    assert status["message"].endswith('is invalid: spec.text: Invalid value: "bad": must not be bad')


def test_update_looks_up_siblings_of_old_and_new_object() -> None:
    calls: list[Any] = []

    def siblings(_rt: ResourceType, _namespace: str, shared: Any = None, /) -> tuple[JsonObject, ...]:
        calls.append(shared)
        return ()

    by_color = replace(ADMISSION, meets=lambda obj: [obj["spec"]["color"]])
    respond = Webhooks([by_color], siblings, lambda: NOW).responders()[VALIDATE]
    for body in (
        review(colored_widget("w")),
        review(colored_widget("w", color="blue"), colored_widget("w")),
        review(widget("w")),
    ):
        respond(body)
    assert calls == [{"red"}, {"blue", "red"}, set()]


def test_defaults_are_a_json_patch() -> None:
    response = call_webhook(MUTATE, review(widget("w")))
    assert json.loads(base64.b64decode(response["patch"])) == [{"op": "add", "path": "/spec/color", "value": "grey"}]
    assert call_webhook(MUTATE, review(colored_widget("w"))) == {"uid": "u1", "allowed": True}


def test_warnings_accompany_allowed_and_denied_responses() -> None:
    assert call_webhook(VALIDATE, review(colored_widget("w", color="green"))) == {
        "uid": "u1", "allowed": True, "warnings": ["green is out of fashion"],
    }  # fmt: skip
    refused = call_webhook(VALIDATE, review(colored_widget("w", "bad", color="green")))
    assert refused["warnings"] == ["green is out of fashion"]
    assert not refused["allowed"]


def test_object_conflicts_with_siblings_but_not_itself() -> None:
    assert not call_webhook(VALIDATE, review(colored_widget("w")), (colored_widget("x"),))["allowed"]
    assert call_webhook(VALIDATE, review(colored_widget("w")), (colored_widget("w"),))["allowed"]


@pytest.mark.case("B79")
def test_invalid_terminating_object_is_admitted() -> None:
    """It must always be possible to remove a finalizer."""
    gone = widget("w", "bad")
    gone["metadata"]["deletionTimestamp"] = "2026-11-30T00:00:00Z"
    assert call_webhook(VALIDATE, review(gone, widget("w", "bad")))["allowed"]
    assert call_webhook(MUTATE, review(gone, widget("w", "bad"))) == {"uid": "u1", "allowed": True}


@pytest.mark.case("B79")
def test_existing_invalid_values_do_not_block_an_update() -> None:
    old = colored_widget("w", "bad", parts=["bad one", "good"])
    labelled = {**old, "metadata": {**old["metadata"], "labels": {"a": "b"}}}
    moved = colored_widget("w", "bad", parts=["good", "bad one"])
    assert call_webhook(VALIDATE, review(labelled, old))["allowed"]
    assert call_webhook(VALIDATE, review(moved, old))["allowed"]
    worse = call_webhook(VALIDATE, review(colored_widget("w", "bad too", parts=["bad one", "bad two"]), old))
    assert [cause["field"] for cause in worse["status"]["details"]["causes"]] == ["spec.text", "spec.parts[1]"]


def test_deletions_and_subresources_are_admitted() -> None:
    body = review(widget("w", "bad"), operation="DELETE", object=None)
    assert call_webhook(VALIDATE, body)["allowed"]
    assert call_webhook(VALIDATE, review(widget("w", "bad"), widget("w"), subResource="status"))["allowed"]


def test_exception_in_a_rule_returns_500_without_details() -> None:
    def broken(_review: Review) -> Verdict:
        raise ZeroDivisionError("secret detail")

    webhooks = Webhooks([Admission(KIND, default, broken)])
    response = webhooks.responders()[VALIDATE](review(widget("w")))["response"]
    assert response["status"]["code"] == 500
    assert "secret detail" not in json.dumps(response)


# --- over HTTPS


@asynccontextmanager
async def served(folder: Path) -> AsyncIterator[tuple[AdmissionServer, str, Pair]]:
    authority = create_authority("test", datetime.now(UTC))
    write_certificate(folder, issue(authority, ["localhost", "127.0.0.1"], datetime.now(UTC)))
    server = AdmissionServer(serve([ADMISSION]), "127.0.0.1:0", Files(folder), period=3600)
    await server.renew()
    await server.listener.start()
    try:
        yield server, f"https://localhost:{server.listener.port}", authority
    finally:
        await server.listener.stop()


@pytest.mark.case("B79")
async def test_bad_requests_get_4xx_and_no_redirect(tmp_path: Path) -> None:
    good = review(widget("w"))
    cases: list[tuple[str, str, dict[str, Any], int]] = [
        ("POST", "/nothing", {"json": good}, 404),
        ("POST", VALIDATE + "/", {"json": good}, 404),
        ("GET", VALIDATE, {}, 405),
        ("POST", VALIDATE, {"data": b"{}", "headers": {"Content-Type": "text/plain"}}, 415),
        ("POST", VALIDATE, {"data": b"{", "headers": {"Content-Type": "application/json"}}, 400),
        ("POST", VALIDATE, {"data": b"[" * 100_000, "headers": {"Content-Type": "application/json"}}, 400),
        ("POST", VALIDATE, {"json": []}, 400),
        ("POST", VALIDATE, {"json": {"kind": "AdmissionReview", "apiVersion": "admission.k8s.io/v1beta1"}}, 400),
        ("POST", VALIDATE, {"json": review(widget("w"), uid="")}, 400),
        ("POST", VALIDATE, {"json": {**good, "request": {**good["request"], "object": None}}}, 400),
        (
            "POST",
            VALIDATE,
            {"data": io.BytesIO(b" " * (BODY_LIMIT + 1)), "headers": {"Content-Type": "application/json"}},
            413,
        ),
        ("POST", VALIDATE, {"json": good}, 200),
    ]
    async with served(tmp_path / "tls") as (_, url, authority), session_trusting(authority) as session:
        for method, path, body, expected in cases:
            async with session.request(method, url + path, allow_redirects=False, **body) as response:
                assert response.status == expected, (method, path, await response.text())
                await response.json()


@pytest.mark.case("B79")
async def test_a_renewed_certificate_is_served_without_a_restart(tmp_path: Path) -> None:
    """New connections see the new one; a half-written pair changes nothing."""
    folder = tmp_path / "tls"
    async with served(folder) as (server, _, authority):
        first = await served_serial(server, authority)
        fresh = issue(authority, ["localhost"], datetime.now(UTC))
        (folder / "tls.crt").write_text(fresh.certificate)
        assert not await server.renew()
        assert await served_serial(server, authority) == first
        (folder / "tls.key").write_text(fresh.key.reveal())
        assert await server.renew()
        assert await served_serial(server, authority) == fresh.parsed.serial_number


@pytest.mark.parametrize("kind", ["no key", "another key", "a key with a passphrase", "no text"])
async def test_unusable_key_is_rejected_until_it_is_fixed(tmp_path: Path, kind: str) -> None:
    authority, other = (create_authority(name, datetime.now(UTC)) for name in ("test", "other"))
    pair = issue(authority, ["localhost"], datetime.now(UTC))
    key = load_pem_private_key(pair.key.reveal().encode(), None)
    locked = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, BestAvailableEncryption(b"secret"))
    keys = {
        "no key": b"",
        "another key": other.key.reveal().encode(),
        "a key with a passphrase": locked,
        "no text": b"\xff\xfe",
    }
    write_certificate(tmp_path, pair)
    (tmp_path / "tls.key").write_bytes(keys[kind])
    server = AdmissionServer(serve([ADMISSION]), "127.0.0.1:0", Files(tmp_path), period=3600)
    assert [await server.renew() for _ in range(3)] == [False, False, False]
    write_certificate(tmp_path, pair)
    assert await server.renew()


async def served_serial(server: AdmissionServer, authority: Pair) -> int:
    """Return the serial number of the certificate that a new connection gets."""
    from cryptography import x509

    context = ssl.create_default_context(cadata=authority.certificate)
    _, writer = await asyncio.open_connection(
        "127.0.0.1", server.listener.port, ssl=context, server_hostname="localhost"
    )
    der = writer.get_extra_info("ssl_object").getpeercert(binary_form=True)
    writer.transport.abort()
    await asyncio.sleep(0)
    return x509.load_der_x509_certificate(der).serial_number


@pytest.fixture
async def configurations(client: Client) -> AsyncIterator[Client]:
    """Create Moorage's webhook configurations and unrelated ones."""
    created: list[tuple[ResourceType, JsonObject]] = []
    for rt in (MUTATING_WEBHOOKS, VALIDATING_WEBHOOKS):
        for name in ("moorage", "t-another"):
            created.append((rt, await client.create(rt, configuration(rt.kind, name))))
    yield client
    for rt, obj in created:
        await client.delete(rt, Key("", obj["metadata"]["name"]))


async def test_replicas_share_a_ca_and_inject_it_only_into_our_webhooks(configurations: Client) -> None:
    client, location = configurations, WebhookLocation(namespace="default")
    replicas = [SelfManagedCA(client, location), SelfManagedCA(client, location)]
    pairs = await asyncio.gather(*(item.refresh() for item in replicas))
    authority = base64.b64decode(
        (await client.get(SECRETS, Key("default", location.secret)))["data"]["ca.crt"]
    ).decode()
    for pair in pairs:
        verify(pair, authority)
    for rt in (MUTATING_WEBHOOKS, VALIDATING_WEBHOOKS):
        ours, theirs = [item["clientConfig"] for item in (await client.get(rt, Key("", "moorage")))["webhooks"]]
        assert base64.b64decode(ours["caBundle"]).decode() == authority
        assert "caBundle" not in theirs
        another = await client.get(rt, Key("", "t-another"))
        assert not [hook for hook in another["webhooks"] if "caBundle" in hook["clientConfig"]]
    before = client.writes
    assert await replicas[0].refresh() == pairs[0]
    assert client.writes == before


async def test_ca_rotation_trusts_the_old_ca_until_it_expires(configurations: Client) -> None:
    client, location = configurations, WebhookLocation(namespace="default")
    clock = datetime.now(UTC)
    replica = SelfManagedCA(client, location, now=lambda: clock)
    old = await replica.refresh()
    clock += timedelta(days=3000)
    fresh = await replica.refresh()
    assert old != fresh
    bundle = await injected(client)
    assert bundle.count("BEGIN CERTIFICATE") == 2
    verify(fresh, bundle)
    clock += timedelta(days=1000)
    await replica.refresh()
    assert (await injected(client)).count("BEGIN CERTIFICATE") == 1


async def injected(client: Client) -> str:
    found = await client.get(VALIDATING_WEBHOOKS, Key("", "moorage"))
    return base64.b64decode(found["webhooks"][0]["clientConfig"]["caBundle"]).decode()


def verify(pair: Pair, bundle: str) -> None:
    """Assert that a CA in the bundle issued the certificate."""
    from cryptography import x509

    for authority in x509.load_pem_x509_certificates(bundle.encode()):
        if authority.subject == pair.parsed.issuer:
            try:
                pair.parsed.verify_directly_issued_by(authority)
            except Exception:  # noqa: BLE001
                continue
            return
    raise AssertionError("no authority of the bundle issued the certificate")


# --- through an API server


async def test_api_server_calls_the_webhooks(client: Client) -> None:
    location = WebhookLocation(namespace="default", extra_names=("localhost",), configuration="t-widgets")
    source = SelfManagedCA(client, location)
    server = AdmissionServer(serve([ADMISSION]), "127.0.0.1:0", source, period=3600)
    await server.renew()
    await server.listener.start()
    rule = {
        "apiGroups": [KIND.group], "apiVersions": ["*"], "operations": ["CREATE", "UPDATE"], "resources": [KIND.plural],
    }  # fmt: skip
    created: list[tuple[ResourceType, str]] = []
    try:
        for rt, path in ((MUTATING_WEBHOOKS, MUTATE), (VALIDATING_WEBHOOKS, VALIDATE)):
            hook = {
                "name": "w.moorage.internal", "rules": [rule], "sideEffects": "None", "admissionReviewVersions": ["v1"],
                "clientConfig": {"url": f"https://localhost:{server.listener.port}{path}"},
            }  # fmt: skip
            await client.create(rt, {"metadata": {"name": "t-widgets"}, "webhooks": [hook]})
            created.append((rt, "t-widgets"))
        await source.refresh()
        await until(lambda: _refused(client))
        stored = await client.create(KIND.resource, widget("fine"))
        assert stored["spec"]["color"] == "grey"
    finally:
        for rt, name in created:
            await client.delete(rt, Key("", name))
        await server.listener.stop()


async def _refused(client: Client) -> bool:
    """Return whether the webhooks reject an invalid Widget. New configurations take a moment to apply."""
    obj = widget("w", "bad", finalizers=[])
    obj["spec"]["color"] = ""
    try:
        await client.create(KIND.resource, obj, dry_run=True)
    except Invalid as error:
        return [cause["field"] for cause in error.causes] == ["spec.text", "spec.color"]
    except ApiError:
        return False
    return False
