"""Released Heat and the delegation service, both with SVIDs from a real SPIRE agent."""

import os

import pytest
from tests.real.delegation.cloud import running_cloud
from tests.real.delegation.deployment import HEAT
from tests.real.delegation.heat_deployment import HeatDeployment
from tests.real.process import poll
from tests.real.spire import spire

from moorage_auth.exceptions import Unavailable
from moorage_auth.plugins.workload_api import jwt_svid

OTHER_GROUP = 65534
pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(900)]


def is_attested(socket):
    try:
        return bool(jwt_svid(socket, "probe", 10))
    except Unavailable:
        return False


def test_heat_scales_with_an_svid_from_the_workload_api(tmp_path):
    with spire(tmp_path / "spire", "dev.example") as real, running_cloud(tmp_path / "keystone") as cloud:
        # Both services run the same Python as the same user, so the agent tells them apart by their group.
        for spiffe_id, group in (("spiffe://dev.example/service/delegation", OTHER_GROUP), (HEAT, os.getgid())):
            entry = ("-spiffeID", spiffe_id, "-selector", f"unix:gid:{group}", "-dns", "localhost")
            real.server("entry", "create", "-parentID", real.agent_id, *entry)
        socket = f"unix://{real.agent_socket}"
        poll(lambda: is_attested(socket), what="the agent has the entries")

        site = HeatDeployment(tmp_path, cloud)
        site.svid_options = f"--workload-api-socket {socket}"
        site.init_options = (
            f"{site.svid_options} --trust-domain dev.example --internal-endpoint https://localhost:{site.internal_port}"
        )
        site.delegation_launcher = ("setpriv", f"--regid={OTHER_GROUP}", "--clear-groups")
        with site.servers():
            site.forbid_trusts()
            site.use_grants()
            site.heat.start(workers=2)
            stack = site.new_stack()
            assert stack.scale_up().ok
            assert site.image_count(stack.user) == 1
            assert {event["initiator"]["name"] for event in site.audit("service_grant.redeem")} == {HEAT}
            assert stack.delete().ok
            assert site.grants(stack.user) == []
