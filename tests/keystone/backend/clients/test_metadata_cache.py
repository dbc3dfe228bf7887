"""Declared and fetched provider metadata, and its refresh under a fake clock."""

import asyncio
import ssl
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, cast

import pytest
from structlog.testing import capture_logs
from tests.http.stub_server import LOOPBACK, complete, web
from tests.keystone.backend.descriptors import (
    ENTITY,
    ISSUER,
    certificate,
    descriptor,
    discovery_bytes,
    key_descriptor,
    provider,
    sign_on,
)
from tests.real.certificates import Authority

from moorage.core.meta import JsonObject, Key, ResourceType
from moorage.http.sessions import Sessions
from moorage.http.ssrf import FetchFailed, UnusableRoots
from moorage.keystone.backend_settings.render_inputs import Document
from moorage.keystone.connection.fault import Fault
from moorage.keystone.delivery.inputs.metadata_cache import HINT, RETRY, TTL, MetadataCache, cache_of
from moorage.keystone.delivery.inputs.provider_metadata import forget, lookup
from moorage.keystone.types.backend import KIND, KeystoneIdentityBackend
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.runtime.context import ReconcileContext

URL = f"{ISSUER}/.well-known/openid-configuration"
NOW = datetime(2030, 6, 1, 12, tzinfo=UTC)


class ScriptedSessions(Sessions):
    """Responds to fetches from a list of bytes, errors or events to wait for. The last entry repeats."""

    def __init__(self, *answers: Any) -> None:
        super().__init__()
        self.responses: list[Any] = list(answers)
        self.fetches: list[tuple[str, bytes | None]] = []
        self.in_flight = self.max_in_flight = 0

    async def fetch(self, url: str, *, limit: int, roots: bytes | None = None) -> bytes:
        self.fetches.append((url, roots))
        self.in_flight += 1
        self.max_in_flight = max(self.max_in_flight, self.in_flight)
        try:
            response = self.responses.pop(0) if len(self.responses) > 1 else self.responses[0]
            if isinstance(response, asyncio.Event):
                await response.wait()
                response = discovery_bytes()
            if isinstance(response, Exception):
                raise response
            return cast("bytes", response)
        finally:
            self.in_flight -= 1


FAILS = FetchFailed(URL)


@dataclass
class Harness:
    """A reconcile context with a fake clock, which records the keys that are enqueued."""

    http: ScriptedSessions
    now: datetime = NOW
    enqueued: list[tuple[str, str, float]] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.ctx = ReconcileContext(cast("Any", None), cast("Any", None), self.http, clock=lambda: self.now)
        for kind in (KIND, KEYSTONE):
            self.ctx.wakers[kind.resource] = self._waker(kind.resource)
        _disable_jitter(self.http)

    def _waker(self, rt: ResourceType) -> Any:
        return lambda key, after: self.enqueued.append((rt.kind, key.name, after))

    def lookup(
        self, backend: KeystoneIdentityBackend, last_good: bytes | None = None, **secrets: Any
    ) -> Document | Fault | None:
        """Simulate one reconcile."""
        return lookup(self.ctx, backend, secrets, last_good)

    async def settle(self) -> None:
        """Wait until no fetch is running."""
        while tasks := [item for item in asyncio.all_tasks() if item.get_name().startswith("metadata-")]:
            await asyncio.wait(tasks)

    async def reconcile(
        self, backend: KeystoneIdentityBackend, last_good: bytes | None = None, **secrets: Any
    ) -> Document | Fault | None:
        """Reconcile, wait for the fetch, and reconcile again."""
        self.lookup(backend, last_good, **secrets)
        await self.settle()
        return self.lookup(backend, last_good, **secrets)

    def advance(self, span: timedelta) -> None:
        self.now += span

    def enqueued_now(self) -> set[str]:
        """Return the kinds that were enqueued without delay, and clear the record."""
        found = {kind for kind, _, after in self.enqueued if after == 0}
        self.enqueued.clear()
        return found


def _disable_jitter(http: Sessions) -> None:
    cache_of(http)._jitter = lambda: 0.0


def _backend(
    name: str, type_: str, block: JsonObject, annotations: JsonObject | None = None
) -> KeystoneIdentityBackend:
    return KIND.parse(
        {
            "apiVersion": "keystone.openstack.c5c3.io/v1alpha1",
            "kind": "KeystoneIdentityBackend",
            "metadata": {"name": name, "namespace": "openstack", "annotations": annotations or {}},
            "spec": {
                "keystoneRef": {"name": "keystone"},
                "domain": {"name": name},
                "type": type_,
                type_.lower(): block,
            },
        }
    )


def oidc(
    name: str = "a", issuer: str = ISSUER, annotations: JsonObject | None = None, **fields: Any
) -> KeystoneIdentityBackend:
    block = {"issuer": issuer, "clientID": "keystone", "clientSecretRef": {"name": "client"}} | fields
    return _backend(name, "OIDC", block, annotations)


def saml(name: str = "a", entity: str = ENTITY, **source: Any) -> KeystoneIdentityBackend:
    return _backend(
        name, "SAML", {"idpEntityID": entity, "idpMetadata": source or {"url": "https://idp.example.org/md"}}
    )


def document(found: Document | Fault | None) -> Document:
    assert isinstance(found, Document), found
    return found


def fault(found: Document | Fault | None) -> Fault:
    assert isinstance(found, Fault), found
    return found


@pytest.fixture
def env() -> Iterator[Harness]:
    return Harness(ScriptedSessions(discovery_bytes()))


# --- declared documents


async def test_ldap_backend_has_no_metadata(env: Harness) -> None:
    block = {
        "url": "ldaps://x",
        "bindCredentialsSecretRef": {"name": "b"},
        "suffix": "dc=x",
        "users": {"treeDN": "dc=x"},
    }
    assert env.lookup(_backend("a", "LDAP", block)) is None


async def test_declared_metadata_needs_no_fetch(env: Harness) -> None:
    endpoints = {"authorizationEndpoint": "https://a/a", "tokenEndpoint": "https://a/t", "jwksURI": "https://a/k"}
    assert document(env.lookup(oidc(endpoints=endpoints))).ports == {443}
    inline = document(env.lookup(saml(inline=descriptor()))).content
    from_secret = env.lookup(saml(secretRef={"name": "md"}), md={"idp-metadata.xml": descriptor().encode()})
    assert document(from_secret).content == inline
    await env.settle()
    assert env.http.fetches == []


@pytest.mark.case("B41")
@pytest.mark.parametrize(
    ("data", "reason", "fragment"),
    [
        (None, "MetadataUnavailable", "metadata Secret md does not exist"),
        ({}, "MetadataUnavailable", "key idp-metadata.xml of metadata Secret md is missing or empty"),
        ({"idp-metadata.xml": b""}, "MetadataUnavailable", "is missing or empty"),
        (
            {"idp-metadata.xml": b"<a/>"},
            "MetadataRefused",
            "key idp-metadata.xml of metadata Secret md: must be one EntityDescriptor",
        ),
        ({"idp-metadata.xml": b"x" * 300000}, "MetadataRefused", "more than 262144 bytes"),
        ({"idp-metadata.xml": descriptor(entity="urn:other").encode()}, "MetadataMismatch", "its entityID is not"),
    ],
)
async def test_invalid_metadata_secret_is_reported_without_its_content(
    env: Harness, data: Any, reason: str, fragment: str
) -> None:
    found = fault(env.lookup(saml(secretRef={"name": "md"}), md=data))
    assert found.reason == reason
    assert fragment in found.message
    assert "urn:other" not in found.message


async def test_inline_metadata_expires_at_valid_until(env: Harness) -> None:
    backend = saml(inline=descriptor(more='validUntil="2030-06-01T13:00:00Z"'))
    assert document(env.lookup(backend)).expires == NOW + timedelta(hours=1)
    env.advance(timedelta(hours=1))
    assert "spec.saml.idpMetadata.inline: its validUntil has passed" in fault(env.lookup(backend)).message


@pytest.mark.parametrize(
    ("backend", "fragment"),
    [
        (
            oidc(providerMetadataURL="https://u:word@a/x"),
            "spec.oidc.providerMetadataURL: must not hold user information",
        ),
        (
            oidc(providerMetadataURL="https://a:6379/x"),
            "spec.oidc.providerMetadataURL: port 6379 is not a web server port",
        ),
        (oidc(issuer="https://a:22"), "spec.oidc.issuer: port 22"),
        (saml(url="http://a/x"), "spec.saml.idpMetadata.url: must use https://"),
        (saml(url="https://a:25/x"), "spec.saml.idpMetadata.url: port 25"),
    ],
)
async def test_invalid_url_is_refused_without_a_fetch(
    env: Harness, backend: KeystoneIdentityBackend, fragment: str
) -> None:
    """Such a resource has bypassed admission. The message must not contain the URL's password."""
    found = fault(await env.reconcile(backend))
    assert (found.reason, fragment in found.message, "word" in found.message) == ("MetadataRefused", True, False)
    assert env.http.fetches == []


# --- fetched documents


async def test_fetch_runs_in_the_background_and_enqueues_both_controllers(env: Harness) -> None:
    assert fault(env.lookup(oidc())) == Fault("MetadataUnavailable", f"{URL} has not been fetched yet", pending=True)
    assert env.enqueued == []
    await env.settle()
    assert env.enqueued == [("KeystoneIdentityBackend", "a", 0.0), ("Keystone", "keystone", 0.0)]
    found = document(env.lookup(oidc()))
    assert (found.fetched, found.stale, found.why) == (NOW, False, "")
    assert env.http.fetches == [(URL, None)]


@pytest.mark.case("B30")
async def test_unchanged_refetch_after_the_ttl_enqueues_nothing(env: Harness) -> None:
    first = document(await env.reconcile(oidc()))
    env.advance(TTL - timedelta(seconds=1))
    assert document(await env.reconcile(oidc())) == first
    assert env.enqueued[-2:] == [("KeystoneIdentityBackend", "a", 1.0), ("Keystone", "keystone", 1.0)]
    assert len(env.http.fetches) == 1
    env.enqueued_now()
    env.advance(timedelta(seconds=1))
    env.http.responses = [discovery_bytes(response_types_supported=["none", "code"])]
    again = document(await env.reconcile(oidc()))
    assert (again.content, again.fetched) == (first.content, env.now)
    assert env.enqueued_now() == set()
    assert len(env.http.fetches) == 2


@pytest.mark.case("B30", "K16")
async def test_changed_metadata_enqueues_both_controllers(env: Harness) -> None:
    env.http.responses = [descriptor().encode()]
    first = document(await env.reconcile(saml()))
    env.enqueued_now()
    env.advance(TTL)
    env.http.responses = [descriptor(provider(key_descriptor(certificate(2)), sign_on())).encode()]
    assert document(await env.reconcile(saml())).content != first.content
    assert env.enqueued_now() == {"KeystoneIdentityBackend", "Keystone"}


@pytest.mark.case("B30", "C7", "K16")
async def test_failed_fetch_keeps_the_last_document_and_backs_off(env: Harness) -> None:
    first = document(await env.reconcile(oidc()))
    env.http.responses = [FAILS]
    env.advance(TTL)
    env.enqueued_now()
    for failures, delay in enumerate([15, 30, 60, 120, 240, 480, 600, 600]):
        assert RETRY.delay(failures, 0.0) == delay
        stale = document(await env.reconcile(oidc()))
        assert (stale.content, stale.stale, stale.fetched) == (first.content, True, NOW)
        assert stale.why == f"fetching {URL} failed{HINT}"
        assert ("Keystone", "keystone", float(delay)) in env.enqueued
        assert env.enqueued_now() == ({"KeystoneIdentityBackend", "Keystone"} if failures == 0 else set())
        env.advance(timedelta(seconds=delay - 1))
        call_count = len(env.http.fetches)
        await env.reconcile(oidc())
        assert len(env.http.fetches) == call_count
        env.advance(timedelta(seconds=1))
    env.http.responses = [discovery_bytes()]
    healed = document(await env.reconcile(oidc()))
    assert (healed.stale, healed.why, healed.fetched) == (False, "", env.now)
    assert env.enqueued_now() == {"KeystoneIdentityBackend", "Keystone"}


@pytest.mark.case("B13", "B30")
@pytest.mark.parametrize(
    "response", [b"<html>maintenance</html>", discovery_bytes("https://other.example"), discovery_bytes(jwks_uri=None)]
)
async def test_invalid_response_keeps_the_last_document(env: Harness, response: bytes) -> None:
    first = document(await env.reconcile(oidc()))
    env.http.responses = [response]
    env.advance(TTL)
    found = document(await env.reconcile(oidc()))
    assert (found.content, found.stale) == (first.content, True)
    assert "other.example" not in found.why


@pytest.mark.case("B13", "C7")
async def test_invalid_first_response_is_a_fault_and_is_retried(env: Harness) -> None:
    env.http.responses = [discovery_bytes(f"{ISSUER}/")]
    assert fault(await env.reconcile(oidc())).reason == "MetadataMismatch"
    env.http.responses = [FAILS]
    env.advance(timedelta(seconds=15))
    assert fault(await env.reconcile(oidc())) == Fault("MetadataUnavailable", f"fetching {URL} failed{HINT}")
    env.http.responses = [discovery_bytes()]
    env.advance(timedelta(seconds=30))
    document(await env.reconcile(oidc()))


async def test_unexpected_fetch_error_is_logged_and_retried(env: Harness) -> None:
    env.http.responses = [RuntimeError("boom"), discovery_bytes()]
    with capture_logs() as logs:
        assert "boom" not in fault(await env.reconcile(oidc())).message
    assert [item["event"] for item in logs] == ["bug in a fetch"]
    env.advance(timedelta(seconds=15))
    document(await env.reconcile(oidc()))


@pytest.mark.case("B30", "P3")
async def test_mounted_document_is_used_after_a_restart(env: Harness) -> None:
    """It is not stale until a fetch has failed."""
    mounted = document(await env.reconcile(oidc())).content
    restarted = Harness(ScriptedSessions(FAILS))
    first = document(restarted.lookup(oidc(), mounted))
    assert (first.content, first.stale, first.fetched) == (mounted, False, None)
    assert first.introspection_endpoint
    assert document(await restarted.reconcile(oidc(), mounted)).stale
    healthy = Harness(ScriptedSessions(discovery_bytes(response_types_supported=["none", "code"])))
    assert document(await healthy.reconcile(oidc(), mounted)).content == mounted


async def test_mounted_document_is_ignored_if_invalid_or_for_another_issuer(env: Harness) -> None:
    for mounted in (discovery_bytes("https://other.example"), b"", b"\xff"):
        harness = Harness(ScriptedSessions(FAILS))
        assert fault(harness.lookup(oidc(), mounted)).reason == "MetadataUnavailable"
        await harness.settle()


# --- expiry


@pytest.mark.case("K16", "S6")
async def test_fetched_metadata_expires_at_valid_until(env: Harness) -> None:
    """It is fetched again after half of the remaining time."""
    env.http.responses = [descriptor(more='validUntil="2030-06-01T13:00:00Z"').encode()]
    document(await env.reconcile(saml()))
    assert env.enqueued[-1] == ("Keystone", "keystone", 1800.0)
    env.http.responses = [FAILS]
    env.advance(timedelta(minutes=59, seconds=55))
    env.enqueued.clear()
    assert document(await env.reconcile(saml())).stale
    assert ("Keystone", "keystone", 5.0) in env.enqueued
    env.advance(timedelta(seconds=5))
    found = fault(env.lookup(saml()))
    assert found.reason == "MetadataRefused"
    assert "expired at 2030-06-01T13:00:00Z (validUntil)" in found.message


@pytest.mark.parametrize(("text", "seconds"), [("PT10M", 600.0), ("PT1S", 60.0), ("P7D", 3600.0)])
async def test_cache_duration_is_clamped_between_a_minute_and_the_ttl(env: Harness, text: str, seconds: float) -> None:
    env.http.responses = [descriptor(more=f'cacheDuration="{text}"').encode()]
    await env.reconcile(saml())
    assert env.enqueued[-1] == ("Keystone", "keystone", seconds)


# --- many backends


async def test_backends_with_one_url_share_a_fetch(env: Harness) -> None:
    gate = asyncio.Event()
    env.http.responses = [gate]
    for name in ("a", "b", "c"):
        env.lookup(oidc(name))
        env.lookup(oidc(name))
    await asyncio.sleep(0)
    gate.set()
    await env.settle()
    assert len(env.http.fetches) == 1
    assert all(isinstance(env.lookup(oidc(name)), Document) for name in ("a", "b", "c"))


async def test_at_most_four_fetches_run_at_once(env: Harness) -> None:
    gate = asyncio.Event()
    env.http.responses = [gate]
    for number in range(20):
        env.lookup(oidc(f"a{number}", providerMetadataURL=f"https://idp.example.org/{number}"))
    while env.http.in_flight < 4:  # noqa: ASYNC110
        await asyncio.sleep(0)
    gate.set()
    await env.settle()
    assert (env.http.max_in_flight, len(env.http.fetches)) == (4, 20)


@pytest.mark.case("P4")
async def test_failing_provider_does_not_affect_another(env: Harness) -> None:
    document(await env.reconcile(oidc("a")))
    env.http.responses = [FAILS]
    assert fault(await env.reconcile(oidc("b", providerMetadataURL="https://down.example/")))
    assert not document(env.lookup(oidc("a"))).stale


# --- changes of the declaration


async def test_new_url_or_ca_keeps_the_document_and_refetches(
    env: Harness,
) -> None:
    first = document(await env.reconcile(oidc()))
    moved = oidc(providerMetadataURL="https://new.example/x", caBundleSecretRef={"name": "ca"})
    env.http.responses = [FAILS]
    assert document(env.lookup(moved, ca={"ca.crt": b"pem"})).content == first.content
    await env.settle()
    assert env.http.fetches[-1] == ("https://new.example/x", b"pem")
    assert document(env.lookup(moved, ca={"ca.crt": b"pem"})).stale


async def test_new_issuer_discards_the_document(env: Harness) -> None:
    await env.reconcile(oidc())
    assert fault(env.lookup(oidc(issuer="https://other.example"))).reason == "MetadataUnavailable"
    await env.settle()


async def test_probe_annotation_triggers_one_fetch(env: Harness) -> None:
    await env.reconcile(oidc())
    document(await env.reconcile(oidc(annotations={"moorage.internal/probe-at": "now"})))
    document(await env.reconcile(oidc(annotations={"moorage.internal/probe-at": "now"})))
    assert len(env.http.fetches) == 2


@pytest.mark.parametrize(
    ("data", "fragment"),
    [
        (None, "CA Secret ca does not exist"),
        ({}, "key ca.crt of CA Secret ca is missing or empty"),
        ({"ca.crt": b""}, "is missing or empty"),
    ],
)
async def test_missing_ca_bundle_is_reported_without_a_fetch(env: Harness, data: Any, fragment: str) -> None:
    for backend in (oidc(caBundleSecretRef={"name": "ca"}), saml(url="https://a/", caBundleSecretRef={"name": "ca"})):
        found = fault(await env.reconcile(backend, ca=data))
        assert found.reason == "CABundleUnavailable"
        assert fragment in found.message
    assert env.http.fetches == []


async def test_unreadable_ca_bundle_is_reported(env: Harness) -> None:
    env.http.responses = [UnusableRoots("no certificate can be read")]
    found = fault(await env.reconcile(oidc(caBundleSecretRef={"name": "ca"}), ca={"ca.crt": b"x"}))
    assert found == Fault("CABundleUnavailable", f"the CA bundle for {URL} cannot be used: no certificate can be read")


async def test_entry_is_dropped_when_the_backend_is_deleted_or_stops_fetching(env: Harness) -> None:
    gate = asyncio.Event()
    env.http.responses = [gate]
    env.lookup(oidc())
    forget(env.ctx, Key("openstack", "a"))
    gate.set()
    await env.settle()
    assert env.enqueued == []
    assert cache_of(env.http)._entries == {}
    await env.reconcile(oidc())
    env.lookup(saml("a", inline=descriptor()))
    assert cache_of(env.http)._entries == {}
    forget(env.ctx, Key("openstack", "never"))


async def test_refresh_times_are_jittered_by_up_to_a_tenth() -> None:
    harness = Harness(ScriptedSessions(discovery_bytes()))
    chances = iter([0.0, 1.0])
    cache_of(harness.http)._jitter = lambda: next(chances)
    await harness.reconcile(oidc("a"))
    await harness.reconcile(oidc("b", providerMetadataURL="https://idp.example.org/b"))
    entries = cache_of(harness.http)._entries
    assert {item.due for item in entries.values()} == {NOW + TTL, NOW + TTL * 0.9}


def test_controllers_share_one_cache() -> None:
    """The cache is keyed by the sessions that all controllers share."""
    one, other = Sessions(), Sessions()
    assert cache_of(one) is cache_of(one)
    assert cache_of(one) is not cache_of(other)
    assert isinstance(cache_of(one), MetadataCache)


# --- with a real server


async def test_metadata_is_fetched_over_tls_with_a_private_ca(tmp_path: Path) -> None:
    authority = Authority()
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*authority.issue(tmp_path, "idp"))
    async with web(complete(descriptor().encode()), tls=tls) as server, Sessions(allowed=LOOPBACK) as http:
        harness = Harness(cast("Any", http))
        backend = saml(url=f"https://127.0.0.1:{server.port}/md", caBundleSecretRef={"name": "ca"})
        found = document(await harness.reconcile(backend, ca={"ca.crt": authority.pem}))
        assert found.content == document(harness.lookup(saml("b", inline=descriptor()))).content
        wrong = await harness.reconcile(backend, ca={"ca.crt": Authority("another").pem})
        assert document(wrong).stale
        assert len(server.requests) == 1
