"""The plugins with SVIDs from a real SPIRE agent."""

import os
from asyncio import to_thread

import pytest
from keystoneauth1.session import Session
from tests.delegation.harness import HEAT, TRUST_DOMAIN
from tests.real.process import poll
from tests.real.spire import spire

from moorage.delegation.spiffe.dev import DevAuthority
from moorage_auth.exceptions import Unavailable
from moorage_auth.plugins import ServiceGrant
from moorage_auth.plugins.workload_api import jwt_svid


def is_attested(socket):
    try:
        return bool(jwt_svid(socket, "probe", 10))
    except Unavailable:
        return False


@pytest.mark.conformance
async def test_redeems_by_x509_svid_and_by_jwt_svid(start, alice, tmp_path):
    with spire(tmp_path / "spire", TRUST_DOMAIN) as real:
        real.server(
            "entry", "create", "-parentID", real.agent_id, "-spiffeID", HEAT, "-selector", f"unix:uid:{os.getuid()}"
        )
        socket, dev = f"unix://{real.agent_socket}", tmp_path / "service" / "dev"
        poll(lambda: is_attested(socket), what="the agent has the entry")
        DevAuthority.create(dev, TRUST_DOMAIN)
        (dev / "bundle.json").write_text(real.server("bundle", "show", "-format", "spiffe"))
        # This SPIRE release cannot put a jti into JWT-SVIDs.
        service = await start(spiffe={"assertion_jti": "hash_fallback"})

        async def redeem(client, **source):
            grant = await service.grant(alice, client)
            plugin = ServiceGrant(
                service.internal, grant_id=grant["id"], domain_id="default", bundle=f"{dev}/ca.pem", **source
            )
            return await to_thread(Session(plugin).get_user_id)

        assert await redeem("heat", workload_api_socket=socket) == alice.id
        await service.admin("DELETE", "clients/heat")
        await service.register("magnum", jwt=True, spiffe_ids=[HEAT])
        assert await redeem("magnum", assertion_source=socket) == alice.id
