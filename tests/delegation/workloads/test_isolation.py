"""A failing workload uses up only its own allowances."""

import asyncio

import pytest
from tests.delegation.workloads.harness import CEILING, Issuer, grant, log_in
from tests.delegation.workloads.members import member

from moorage.delegation import metrics

TWO_LOGINS = CEILING | {"login_rate_limit_burst_size": 2, "login_rate_limit_replenish_per_minute": 1}


@pytest.mark.parametrize("name", ["old", "csi"])
async def test_former_members_cluster_is_limited_alone(restart, facts, ada, cluster, name):
    node = await restart(workloads=TWO_LOGINS)
    abandoned = Issuer()
    await grant(node, member("bob"), abandoned.grantee(name))
    await grant(node, ada, cluster.grantee())
    facts.deleted.add("bob")

    assert [(await log_in(node, "ada", abandoned, name)).status for _ in range(3)] == [401, 401, 429]
    assert (await log_in(node, "ada", cluster)).status == 201

    await grant(node, ada, abandoned.grantee(name))
    assert (await log_in(node, "ada", abandoned, name)).status == 201


async def test_concurrent_workloads_share_the_projects_limit(restart, ada, cluster):
    node = await restart(workloads=TWO_LOGINS)
    for name in "abcd":
        await grant(node, ada, cluster.grantee(name))

    logins = await asyncio.gather(*(log_in(node, "ada", cluster, name) for name in "abcd"))

    assert sorted(login.status for login in logins) == [201, 201, 429, 429]


@pytest.mark.slow
async def test_retries_neither_hide_other_refusals_nor_alert_the_operator(node, ada, cluster):
    metric = "moorage_delegation_refusals_not_audited_total"
    before = metrics.REGISTRY.get_sample_value(metric)
    for name in ("noisy", "quiet"):
        await grant(node, ada, cluster.grantee(name))

    for name in ["noisy"] * 32 + ["quiet"]:
        await log_in(node, "ada", cluster, name, exp=1)

    assert (await node.events("service_grant.redeem"))[-1]["initiator"]["id"] == "ada/quiet"
    assert metrics.REGISTRY.get_sample_value(metric) == before
