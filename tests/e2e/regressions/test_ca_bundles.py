"""Logins work for declared directories with different CAs."""

import asyncio
import json
from collections.abc import AsyncIterator, Iterator

import pytest
from tests.e2e import example
from tests.e2e.cloud import BACKEND, KEYSTONE, Cloud, cloud, holds
from tests.e2e.one_machine.machine import Machine, machine
from tests.real.certificates import Authority

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(300)]


@pytest.fixture(scope="module")
def moorage_up(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machine]:
    """A Keystone with two domains of one directory. `right` has the directory's CA, and `other` an unrelated one."""
    with machine(tmp_path_factory.mktemp("authorities")) as running:
        asyncio.run(_apply(running))
        yield running


async def _apply(moorage_up: Machine) -> None:
    documents = [item for item in example.manifests(moorage_up.directory) if item["kind"] != "KeystoneIdentityBackend"]
    example.of_kind(documents, "Keystone")["spec"] |= example.QUICK
    for name, authority in (("right", moorage_up.directory.authority), ("other", Authority("somebody else"))):
        tls = {"url": moorage_up.directory.tls_url, "tls": {"caBundleSecretRef": {"name": f"ca-{name}"}}}
        documents.append(example.backend(moorage_up.directory, name, {"ldap": tls}))
        meta = {"name": f"ca-{name}", "namespace": "openstack"}
        documents.append(
            {"apiVersion": "v1", "kind": "Secret", "metadata": meta, "stringData": {"ca.crt": authority.pem.decode()}}
        )
    async with cloud(moorage_up.kubeconfig) as api:
        await api.apply(documents)
        await api.ready("right")
        await api.until(BACKEND, "other", holds("Ready"))


@pytest.fixture
async def api(moorage_up: Machine) -> AsyncIterator[Cloud]:
    async with cloud(moorage_up.kubeconfig) as opened:
        yield opened


async def test_login_works_after_a_login_to_a_domain_with_another_ca(api: Cloud) -> None:
    """libldap keeps the CAs of a worker's first login."""
    await api.login("fry", "fry", domain="other")
    assert [(await api.login("fry", "fry", domain="right")).status for _ in range(4)] == [201] * 4


async def test_unverified_directory_is_excluded_beside_a_verified_one(moorage_up: Machine, api: Cloud) -> None:
    tls = {"url": moorage_up.directory.tls_url}
    careless = example.backend(
        moorage_up.directory, "careless", {"ldap": tls, "extraOptions": {"tls_req_cert": "never"}}
    )
    await api.apply([careless])
    await api.until(KEYSTONE, "keystone", lambda found: "tls_req_cert" in json.dumps(found["status"]))
    assert (await api.login("fry", "fry", domain="right")).status == 201
