"""`external.apiUrl` receives the API key and identifies the server, while `external.url` is only published."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from tests.fakes.pocketid import Fake, serving
from tests.pocketid.admission import admit, complete

from moorage.core.meta import JsonObject, Key
from moorage.core.secret_data import secret_bytes
from moorage.kube.resources import SECRETS
from moorage.pocketid.instance.admission import ADMISSION
from moorage.pocketid.lifecycle.client_factory import instance_info
from moorage.pocketid.tenancy.ownership import accepts_claims_from
from moorage.pocketid.tenancy.selection import same_server
from moorage.pocketid.types.instance import KIND as INSTANCE

from .harness import INSTANCE_KEY, Harness, harness
from .tenants import TENANT, create_namespaces, create_tenant_client, ready_status, tenant_secret_works

PUBLIC = "https://id.example.org"
INTERNAL = "http://pocket-id.id.svc:1411"


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    async with harness(tmp_path) as created:
        await create_namespaces(created, TENANT.namespace)
        yield created


def instance(namespace: str = "id", name: str = "main", **addresses: str) -> JsonObject:
    external = {"url": PUBLIC, "apiKeySecretRef": {"name": "key", "key": "token"}, **addresses}
    head = {"apiVersion": INSTANCE.resource.api_version, "kind": INSTANCE.kind}
    return complete(
        ADMISSION, {**head, "metadata": {"name": name, "namespace": namespace}, "spec": {"external": external}}
    )


def ready_at(url: str, obj: JsonObject) -> JsonObject:
    condition = {"type": "Ready", "status": "True", "reason": "Ready", "message": ""}
    return {**obj, "status": {"url": url, "conditions": [{**condition, "lastTransitionTime": "2026-01-01T00:00:00Z"}]}}


def paths(warnings: list[str]) -> list[str]:
    return [warning.partition(":")[0] for warning in warnings]


async def test_requests_go_to_api_url_and_secrets_name_url(env: Harness) -> None:
    gateway = Fake()
    async with serving(gateway) as public:
        env.fake.app_url = public
        external = {"url": public, "apiUrl": env.url}
        await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"spec": {"external": external}})
        await env.reconcile_instance()

        assert ready_status(await create_tenant_client(env)) == "True/Reconciled"

    secret = await env.client.get(SECRETS, Key(TENANT.namespace, "wiki-oidc-credentials"))
    assert secret_bytes(secret, "issuer_url").decode() == public
    assert await tenant_secret_works(env)
    assert list(gateway.journal) == []


@pytest.mark.parametrize("url", ["https://user:secret@api.test", "https://api.test/?a=b", "https://", "ftp://api.test"])
def test_malformed_api_url_is_rejected(url: str) -> None:
    errors = admit(ADMISSION, instance(apiUrl=url))[1]

    assert [error.path for error in errors] == ["spec.external.apiUrl"]
    assert "secret" not in errors[0].message


@pytest.mark.parametrize(
    ("addresses", "warned"),
    [
        ({"apiUrl": "http://api.example.org"}, ["spec.external.apiUrl"]),
        ({"apiUrl": INTERNAL}, []),
        ({"url": "http://id.example.org", "apiUrl": "https://api.example.org"}, []),
    ],
)
def test_cleartext_warning_follows_the_key(addresses: dict[str, str], warned: list[str]) -> None:
    assert paths(admit(ADMISSION, instance(**addresses))[2]) == warned


def test_new_api_url_draws_a_warning() -> None:
    assert paths(admit(ADMISSION, instance(apiUrl=INTERNAL), instance())[2]) == ["spec.external.apiUrl"]
    assert paths(admit(ADMISSION, instance(), instance(apiUrl=INTERNAL))[2]) == ["spec.external.url"]


def test_new_api_url_is_not_ready_until_it_is_probed() -> None:
    assert not instance_info(ready_at(PUBLIC, instance(apiUrl=INTERNAL))).ready
    assert instance_info(ready_at(INTERNAL, instance(apiUrl=INTERNAL))).ready


@pytest.mark.parametrize("url", [PUBLIC, INTERNAL])
def test_sibling_at_either_address_draws_a_warning(url: str) -> None:
    warnings = admit(ADMISSION, instance(apiUrl=INTERNAL), siblings=[instance(name="other", url=url)])[2]

    assert paths(warnings) == ["spec.external.url"]


def test_tenant_cannot_claim_a_server_by_its_public_url() -> None:
    main = ready_at(PUBLIC, instance())
    tenant = ready_at(INTERNAL, instance("team", apiUrl=INTERNAL))

    assert not same_server(main, tenant)
    assert not accepts_claims_from(main, tenant)


def test_key_for_the_same_address_proves_the_same_server() -> None:
    main = ready_at(INTERNAL, instance(url=INTERNAL))
    tenant = ready_at(INTERNAL, instance("team", apiUrl=INTERNAL))

    assert same_server(main, tenant)
    assert accepts_claims_from(main, tenant)


def test_trusted_instance_is_recognized_by_its_public_url() -> None:
    assert same_server(instance(), instance(name="other", apiUrl=INTERNAL))
