"""Which tokens log a workload in."""

from tests.delegation.workloads.harness import audience, grant, grant_id, log_in, validate


async def test_workload_acts_for_its_grantor(node, ada, cluster):
    created = await grant(node, ada, cluster.grantee())
    login = await log_in(node, "ada", cluster)

    assert created["links"]["workload"] == audience(node, "ada")
    assert login.status == 201
    assert grant_id(login) == created["id"]
    token = (await validate(node, login))["token"]
    assert (token["user"]["id"], token["project"]["id"]) == ("ada", "ada")
    assert [role["name"] for role in token["roles"]] == ["member", "reader"]
    assert token["OS-DELEGATION"]["actor"]["workload"] == "ada/csi"
