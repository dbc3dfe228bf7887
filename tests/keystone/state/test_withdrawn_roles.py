"""The plan shows which roles the users of a deleted provider lose, and which they get back."""

import json

import pytest
from tests.keystone.plan import clouds
from tests.keystone.state.harness import back_up, directory, restore

from moorage.apiserver.patch import merge_patch

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]
GROUPS = [{"name": "staff", "roleAssignments": [{"role": "reader", "domain": True}]}]


async def planned_effects(site, *words):
    plan = json.loads(await site.change("plan", "-o", "json", *words, status=4))
    return {item["object"]: item["effects"] for item in plan["changes"]}, plan


async def test_one_plan_shows_the_withdrawal_and_one_the_return(site):
    backend = merge_patch(clouds.oidc(), {"spec": {"groups": GROUPS}})
    await site.apply(backend)
    found = site.cloud.federated
    ann = found.log_in("acme", "ann")
    role = found.give(ann, "member")
    found.members.add((next(iter(found.groups)), ann["id"]))
    found.trusts = [{"id": "trust", "trustor_user_id": "sam", "trustee_user_id": ann["id"], "impersonation": True}]
    found.ec2_keys = [{"access": "key", "secret": "do-not-show", "user_id": "sam", "trust_id": "trust"}]
    titles = ("role member of user ann on domain acme", "membership of user ann in group staff")

    site.declare()
    effects, plan = await planned_effects(site, "--prune")
    assert [effects[title] for title in titles] == [["cuts-access"]] * 2
    assert "do-not-show" not in repr(plan)

    output = await site.change("apply", "--yes", "--prune")
    assert output.count(titles[0]) == 1
    assert (found.user_assignments, found.members, found.ec2_keys) == ([], set(), [])

    site.declare(merge_patch(backend, {"spec": {"domain": {"mode": "Adopt"}}}))
    effects, _ = await planned_effects(site)
    assert [effects[title] for title in titles] == [["widens-access"]] * 2

    output = await site.change("apply", "--yes")
    assert output.count(titles[0]) == 1
    assert (found.user_assignments, len(found.members)) == ([role], 1)


async def test_roles_that_a_restore_brings_back_are_withdrawn_again(site):
    await site.apply(directory(), clouds.oidc())
    found = site.cloud.federated
    found.give(found.log_in("acme", "ann"), "member")
    backup = back_up(site)

    site.declare(directory())
    await site.change("apply", "--yes", "--prune")
    restore(site, backup)

    assert "NotDeclared" in await site.change("apply", "--yes", status=1)
    await site.change("apply", "--yes", "--prune")
    assert (found.user_assignments, found.providers["acme"]["enabled"]) == ([], False)
