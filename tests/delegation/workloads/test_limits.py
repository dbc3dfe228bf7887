"""Grants that are limited to services."""

import pytest
from tests.delegation.workloads.harness import Issuer, create_grant, grant, grant_id, log_in
from tests.delegation.workloads.members import member

from moorage.delegation.audit.reader import details
from moorage.delegation.grants.lifecycle import disable
from moorage.delegation.grants.limits import second_hop_warnings
from moorage.delegation.tokens.signing import verify

EVERYWHERE = {"compute", "image", "network"}


async def accepted_by(node, token):
    found = set()
    for name in EVERYWHERE:
        path = f"/services/{name}/v3/auth/tokens"
        if (await node.request("GET", path, token="system", headers={"X-Subject-Token": token})).status == 200:
            found.add(name)
    return found


async def reach(node, cluster):
    return await accepted_by(node, (await log_in(node, "ada", cluster)).headers["X-Subject-Token"])


async def test_service_can_narrow_the_limit_but_not_widen_it(node, ada):
    await node.register()
    limited = await node.grant(ada, services=["network", "image"])

    assert await accepted_by(node, (await node.redeem(limited)).token) == {"image", "network"}
    assert await accepted_by(node, (await node.redeem(limited, audience="image")).token) == {"image"}
    assert (await node.redeem(limited, audience="compute")).error == (400, "invalid_target")
    assert details((await node.events("service_grant.create"))[-1])["services"] == ["image", "network"]


async def test_limited_token_obtains_no_other_credential(restart, ada):
    node = await restart(delegation={"ec2_credentials": True})
    await node.register()
    token = (await node.redeem(await node.grant(ada, services=["image"]))).token

    ec2 = await node.request("POST", "/v3/users/ada/credentials/OS-EC2", json={"tenant_id": "ada"}, token=token)

    assert ec2.status == (await node.create_grant(ada, token=token)).status == 401
    assert (await node.exchange(token)).error == (await node.renew(token)).error == (400, "invalid_grant")


async def test_takeover_keeps_a_limit_that_was_added_later(node, facts, cluster, ada):
    unlimited = await grant(node, ada, cluster.grantee())
    await grant(node, ada, cluster.grantee(), services=["image"])
    standby = await grant(node, member("bob"), cluster.grantee())
    assert "services" not in unlimited
    assert await reach(node, cluster) == EVERYWHERE

    facts.deleted.add(ada.id)

    assert grant_id(await log_in(node, "ada", cluster)) == standby["id"]
    assert await reach(node, cluster) == {"image"}


async def test_limit_is_inherited_by_the_same_subject_only(node, cluster, ada):
    await grant(node, ada, cluster.grantee(claims={"ref": "main"}), services=["image"])
    cluster.rotate()

    assert (await grant(node, ada, cluster.grantee(), roles=[{"name": "reader"}]))["services"] == ["image"]
    assert (await grant(node, ada, cluster.grantee(), services=["network"]))["services"] == ["network"]
    assert "services" not in await grant(node, ada, Issuer(subject="system:serviceaccount:a:b").grantee())


@pytest.mark.parametrize("ending", ["expired", "role_lost"])
async def test_replacement_of_a_dead_grant_keeps_its_limit_and_roles(node, cluster, ada, ending):
    dead = await grant(node, ada, cluster.grantee(), services=["image"], roles=[{"name": "reader"}])
    other = await grant(node, ada, Issuer(subject="system:serviceaccount:a:b").grantee())
    for ended in (dead, other):
        await disable(node.ctx, await node.ctx.grants.get(ended["id"]), ending)

    await grant(node, ada, cluster.grantee())

    login = await log_in(node, "ada", cluster)
    claims = await verify(node.ctx, login.headers["X-Subject-Token"])
    assert (claims.aud, claims.scope) == (["openstack-apis:default:image"], "reader")


async def test_limited_grants_are_listed_and_deleted_with_the_others(node, cluster, ada):
    ids = {(await grant(node, ada, cluster.grantee(), services=limit))["id"] for limit in (None, ["image"])}

    listed = await node.request("GET", "/v4/service-grants?workload=csi", token=ada.token)
    assert {item["id"] for item in listed["service_grants"]} == ids
    assert {item.id async for item in node.ctx.grants.to_workloads()} == ids

    assert (await node.request("DELETE", "/v4/workloads/ada/csi", token=ada.token)).status == 204
    assert (await log_in(node, "ada", cluster)).status == 401
    assert await node.ctx.store.scan("limited-", limit=1) == []


@pytest.mark.parametrize("services", [[], [""], ["nova"], ["image,compute"], "image", ["image"] * 17])
async def test_bad_limit_creates_no_grant(node, cluster, ada, services):
    refusal = await create_grant(node, ada, cluster.grantee(), services=services)

    assert refusal.status == 400
    assert "services" in refusal.message
    assert (await log_in(node, "ada", cluster)).status == 401


async def test_idempotency_key_does_not_return_a_wider_grant(node, cluster, ada):
    key = {"Idempotency-Key": "same"}
    await grant(node, ada, cluster.grantee(), headers=key)

    assert (await create_grant(node, ada, cluster.grantee(), headers=key, services=["image"])).status == 409


async def test_creation_warns_of_second_hops_in_the_catalog(node, cluster, ada):
    notice = (await grant(node, ada, cluster.grantee(), services=["compute", "image"]))["notice"]

    assert [name for name in ("network", "image", "block-storage") if name in notice] == ["network"]
    assert "notice" not in await grant(node, ada, cluster.grantee(), services=sorted(EVERYWHERE))


def test_second_hops_follow_aliases():
    catalog = ["compute", "volumev3"]

    assert "block-storage" in next(second_hop_warnings(["compute"], catalog))
    assert list(second_hop_warnings(catalog, catalog)) == []
