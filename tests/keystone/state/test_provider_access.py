"""Which providers a command reaches, and the documents that it saves."""

from ipaddress import ip_network

import pytest
from tests.fakes.exchange import Response
from tests.fakes.served import served
from tests.keystone.plan import clouds
from tests.real.certificates import Authority

from moorage.apiserver.patch import merge_patch
from moorage.app.offline.saved_documents import saved_documents
from moorage.core import addresses
from moorage.http.ssrf import FetchFailed, Guard

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]
AUTHORITY = Authority()


@pytest.fixture
def issuer(tmp_path_factory, monkeypatch):
    """A provider whose loopback address counts as private."""
    monkeypatch.setattr(addresses, "_LOOPBACK", (ip_network("127.0.0.1"),))
    monkeypatch.setattr(addresses, "_PRIVATE", (ip_network("127.0.0.8/29"),))

    def respond(_request):
        endpoints = dict.fromkeys(("authorization_endpoint", "token_endpoint", "jwks_uri"), f"{url}/endpoint")
        return Response(200, {"issuer": url, "keys": [], "error": "invalid_grant", **endpoints})

    with served(tmp_path_factory.mktemp("idp"), "idp", AUTHORITY, respond, host="127.0.0.10") as url:
        yield url


async def test_declared_provider_is_fetched_and_saved(site, issuer):
    ca = merge_patch(clouds.prerequisites("")[-1], {"metadata": {"name": "ca"}})
    ca["stringData"] = {"ca.crt": AUTHORITY.pem.decode()}
    block = {"issuer": issuer, "endpoints": None, "caBundleSecretRef": {"name": "ca"}, "valueDelimiter": ";"}
    site.keystone_spec = {"deployedBy": "kolla-ansible"}
    site.declare(ca, merge_patch(clouds.oidc(), {"spec": {"oidc": block}}))

    assert f"fetching {issuer}" in await site.change("plan", "--allow-private-networks", "127.0.0.9/32", status=1)
    assert "next step" in await site.change("apply", "--yes", status=1)
    assert list(saved_documents([str(site.folder)])) == [f"{issuer}/.well-known/openid-configuration"]


async def test_other_servers_stay_guarded(issuer):
    assert await Guard(declared=(issuer,)).fetch(issuer, limit=999, roots=AUTHORITY.pem)

    for declared in ((), ("https://127.0.0.10",), (issuer.replace(".10:", ".11:"),)):
        with pytest.raises(FetchFailed):
            await Guard(declared=declared).fetch(issuer, limit=999, roots=AUTHORITY.pem)


@pytest.mark.parametrize("address", ["127.0.0.1", "169.254.169.254", "100.100.100.200", "fd00:ec2::254", "fe80::1"])
def test_no_manifest_opens_special_addresses(address):
    assert addresses.refusal(address, 443, addresses.own_network(address))
