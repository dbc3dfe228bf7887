"""Which of a workload's grants is used, and what happens when grantors or settings change."""

import random
from datetime import timedelta

import pytest
from tests.delegation.workloads.harness import CEILING, Issuer, create_grant, grant, grant_id, log_in, validate
from tests.delegation.workloads.members import member

from moorage.delegation.grants.lifecycle import disable, recheck
from moorage.delegation.maintenance import maintain
from moorage.delegation.models import utcnow

BOB = member("bob")
UNUSABLE = (401, "grant_disabled")

LABEL = "actor:workload"


@pytest.fixture
async def two_grants(node, ada, cluster):
    return [await grant(node, user, cluster.grantee()) for user in (ada, BOB)]


async def acting_user(node, cluster):
    return (await log_in(node, "ada", cluster))["token"]["user"]["id"]


async def paused_reason(node, created):
    return (await node.show(created, token="system"))["service_grant"]["paused_reason"]


async def test_grants_of_one_second_are_used_in_order(node, ada, cluster, time_machine):
    time_machine.move_to(utcnow(), tick=False)
    grants = [await grant(node, ada, cluster.grantee()) for _ in range(5)]

    for created in grants:
        login = await log_in(node, "ada", cluster)
        assert grant_id(login) == created["id"]
        await node.delete(created, token=ada.token)
        assert (await validate(node, login)).status == 404

    assert (await log_in(node, "ada", cluster)).error == (401, "unauthorized")


async def test_second_grant_takes_over_from_a_deleted_user(node, facts, two_grants, cluster):
    facts.deleted.add("ada")
    assert await acting_user(node, cluster) == "bob"

    facts.assigned["bob"] = set()
    refused = await log_in(node, "ada", cluster)
    assert refused.error == UNUSABLE
    assert "role_lost" in refused.message
    assert "role_lost" not in (await log_in(node, "ada", Issuer())).message

    await grant(node, member("cy"), cluster.grantee())
    assert await acting_user(node, cluster) == "cy"


async def test_demoted_grantor_yields_until_the_role_returns(node, facts, two_grants, cluster):
    login = await log_in(node, "ada", cluster)

    facts.assigned["ada"] = {"reader"}
    assert await acting_user(node, cluster) == "bob"
    assert (await validate(node, login)).status == 404
    assert await paused_reason(node, two_grants[0]) == "role_lost"

    del facts.assigned["ada"]
    assert await acting_user(node, cluster) == "ada"


async def revoke_as(node, user):
    return (await node.request("DELETE", "/v4/workloads/ada/csi", token=user.token)).status


@pytest.mark.parametrize("noticed", [True, False])
@pytest.mark.parametrize("change", ["deleted", "removed", "demoted"])
async def test_departed_member_does_not_block_revocation(node, facts, two_grants, cluster, change, noticed):
    assert await revoke_as(node, BOB) == 403

    if change == "deleted":
        facts.deleted.add("ada")
    else:
        facts.assigned["ada"] = {"reader"} if change == "demoted" else set()
    if noticed:
        assert await acting_user(node, cluster) == "bob"
        facts.unreadable.add("ada")

    assert await revoke_as(node, BOB) == 204

    for changes in (facts.deleted, facts.assigned, facts.unreadable):
        changes.clear()
    assert (await log_in(node, "ada", cluster)).error == (401, "unauthorized")


async def test_only_a_members_own_login_deletes_an_orphaned_grant(node, facts, two_grants, cluster):
    facts.unreadable.add("ada")
    assert await revoke_as(node, BOB) == 503

    facts.unreadable.clear()
    facts.assigned |= {"ada": {"reader"}, "reader": {"reader"}}
    workload = (await log_in(node, "ada", cluster)).headers["X-Subject-Token"]
    tokens = (member("reader").token, member("bob", "other").token, workload, BOB.token)

    assert [(await node.delete(two_grants[0], token=token)).status for token in tokens] == [404, 404, 403, 204]


async def test_takeover_does_not_widen_the_default_roles(node, facts, ada, cluster):
    await grant(node, ada, Issuer().grantee(), role_ids=["reader"])
    await grant(node, BOB, cluster.grantee())

    assert (await grant(node, BOB, cluster.grantee(subject="other")))["role_ids"] == ["member", "reader"]
    assert (await grant(node, BOB, cluster.grantee(), role_ids=["member"]))["role_ids"] == ["member"]

    facts.deleted.add("ada")
    assert [role["name"] for role in (await log_in(node, "ada", cluster))["token"]["roles"]] == ["reader", LABEL]


async def test_outage_selects_no_other_grant(node, facts, two_grants, cluster):
    facts.unreadable.add("ada")

    assert (await log_in(node, "ada", cluster)).error == (503, "temporarily_unavailable")
    assert await node.state(two_grants[0]) == "enabled"


async def test_keys_rotate_by_create_switch_delete(node, ada, cluster):
    rotated = Issuer()
    old = await grant(node, ada, cluster.grantee())
    new = await grant(node, ada, rotated.grantee())
    assert [grant_id(await log_in(node, "ada", issuer)) for issuer in (cluster, rotated)] == [old["id"], new["id"]]

    await node.delete(old, token=ada.token)
    assert [(await log_in(node, "ada", issuer)).status for issuer in (cluster, rotated)] == [401, 201]


async def test_login_reads_at_most_six_grants(node, ada, cluster, monkeypatch):
    for _ in range(12):
        await disable(node.ctx, await node.ctx.grants.get((await grant(node, ada, cluster.grantee()))["id"]), "revoked")
    for _ in range(5):
        await grant(node, ada, cluster.grantee())

    read = set()
    get = node.ctx.store.get
    monkeypatch.setattr(node.ctx.store, "get", lambda *keys: read.update(keys) or get(*keys))
    monkeypatch.setattr(node.ctx.store, "scan", pytest.fail)

    assert (await log_in(node, "ada", cluster)).status == 201
    assert sum(key.startswith("workload-grant/") for key in read) == 6


@pytest.mark.parametrize(
    ("workloads", "reason"),
    [
        ({}, "workloads_off"),
        (CEILING | {"uploaded_keys": False}, "issuer_not_accepted"),
        ({"max_roles": "operator"}, "role_above_ceiling"),
    ],
)
async def test_setting_pauses_grants_and_tokens_until_it_is_reverted(restart, ada, cluster, workloads, reason):
    same_url = {"oauth2": {"public_endpoint": "https://delegation.test"}}
    node = await restart(**same_url)
    created = await grant(node, ada, cluster.grantee())
    login = await log_in(node, "ada", cluster)

    node = await restart(workloads=workloads, **same_url)
    await maintain(node.ctx)
    assert (await log_in(node, "ada", cluster)).status == 401
    assert (await validate(node, login)).status == 404
    assert await paused_reason(node, created) == reason

    node = await restart(**same_url)
    assert (await log_in(node, "ada", cluster)).status == 201
    assert (await validate(node, login)).status == 200


async def test_lower_ceiling_narrows_issued_tokens(restart, ada, cluster):
    same_url = {"oauth2": {"public_endpoint": "https://delegation.test"}}
    node = await restart(**same_url)
    created = await grant(node, ada, cluster.grantee(), roles=[{"name": "member"}])
    login = await log_in(node, "ada", cluster)

    node = await restart(workloads={"max_roles": "Reader"}, **same_url)

    assert [role["name"] for role in (await validate(node, login))["token"]["roles"]] == ["reader", LABEL]
    assert await paused_reason(node, created) is None


async def test_maintenance_expires_and_purges_grants(node, ada, cluster, advance):
    created = await grant(node, ada, cluster.grantee(), expires_at=(utcnow() + timedelta(hours=1)).isoformat())

    advance(3601)
    await maintain(node.ctx)
    assert await node.state(created) == "expired"
    assert (await log_in(node, "ada", cluster)).error == UNUSABLE

    advance(31 * 86400)
    await maintain(node.ctx)
    assert [entry.key async for entry in node.ctx.store.snapshot() if "workload" in entry.key] == []


async def test_notification_and_grace_period_cover_grants(restart, facts, ada, cluster, advance):
    node = await restart(delegation={"grace_period": 600})
    created = await grant(node, ada, cluster.grantee())

    facts.assigned["ada"] = set()
    await recheck(node.ctx, user_id="ada")
    assert await paused_reason(node, created) == "role_lost"

    advance(601)
    await maintain(node.ctx)
    assert await node.state(created) == "role_lost"


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
async def test_oldest_usable_grant_acts_and_never_widens(node, facts, seed):
    rng = random.Random(seed)
    clusters = [Issuer(kid="same"), Issuer(kid="same")]
    users = [member(name) for name in ("ada", "bob", "cy")]
    role_sets = [{"member", "reader"}, {"admin", "member", "reader", "operator"}, {"reader"}]
    model = []
    logins = 0

    def is_member(user):
        return "member" in facts.assigned.get(user.id, facts.live)

    for step in rng.choices(["create", "delete", "roles", "login"], weights=[3, 1, 1, 5], k=120):
        user = rng.choice(users)
        cluster = rng.choice(clusters)

        if step == "create":
            roles = rng.choice([["reader"], ["member", "reader"]])
            response = await create_grant(node, user, cluster.grantee(), role_ids=roles)
            assert (response.status == 201) == (is_member(user) and len(model) < 5)
            if response.status == 201:
                model.append((response["service_grant"], user, cluster, roles))
        elif step == "delete" and model:
            created, grantor, *_ = model.pop(rng.randrange(len(model)))
            assert (await node.delete(created, token=grantor.token)).status == 204
        elif step == "roles":
            facts.assigned[user.id] = rng.choice(role_sets)
        elif step == "login":
            usable = [(item, roles) for item, grantor, keys, roles in model if keys is cluster and is_member(grantor)]
            login = await log_in(node, "ada", cluster)
            assert login.status == (201 if usable else 401)
            if usable:
                expected, roles = usable[0]
                assert grant_id(login) == expected["id"]
                assert [role["name"] for role in login["token"]["roles"]] == [*roles, LABEL]
                logins += 1

    assert logins >= 10
