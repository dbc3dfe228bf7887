"""An apply makes only the writes of the plans that it printed."""

import json
import random
import re
from contextlib import contextmanager
from itertools import cycle
from unittest.mock import patch

import pytest
from tests.keystone.external.stub_cloud import UNREACHABLE_URL
from tests.keystone.plan import clouds
from tests.keystone.plan.drift import change_by_hand
from tests.keystone.state.harness import NOBODY, directory

from moorage.apiserver.patch import merge_patch
from moorage.app.plan.report import PlanReport
from moorage.core.errors import RefusedError

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]
NEW_PLAN = "The new plan:"
SEEDS = [*range(6), *(pytest.param(seed, marks=pytest.mark.acceptance) for seed in range(6, 40))]


def answering(*answers):
    """Call the next of these at each prompt."""
    remaining = cycle(answers)
    return patch("moorage.cli.state.confirm", lambda _question: next(remaining)())


def agree():
    pass


def refuse():
    raise RefusedError("not confirmed", "nothing was changed")


def stored_ldap(site):
    return site.cloud.configs[site.cloud.domain_id("corp")]["ldap"]


@pytest.fixture
async def moved(site):
    """Keystone has an address where the directory no longer is, and the manifest adds a role."""
    await site.apply(directory())
    stored_ldap(site)["url"] = UNREACHABLE_URL
    site.declare(directory("member"))
    return site


async def test_yes_prints_the_plan_of_a_role_that_an_outage_hid(moved):
    first, second = (await moved.change("apply", "--yes")).split(NEW_PLAN)

    assert "create role member" not in first
    assert "create role member of group staff" in second
    assert moved.roles == {"member"}


async def test_role_beside_a_new_password_is_shown(site):
    await site.apply(directory("reader"))
    site.cloud.bind_password = "next"

    assert "create role member" in await site.apply(directory("reader", "member"), password="next")
    assert site.cloud.failed_binds <= 1


async def test_refused_second_plan_is_left_for_the_next_apply(moved):
    with answering(agree, refuse), pytest.raises(RefusedError, match="earlier plans"):
        await moved.change("apply")
    assert (stored_ldap(moved)["url"], moved.roles) == (clouds.DIRECTORY, set())

    assert "LDAP configuration" not in await moved.change("apply", "--yes")
    await moved.apply(directory())
    assert moved.roles == set()


@pytest.mark.parametrize("files", [False, True])
async def test_assumed_ids_need_no_second_plan(site, files):
    if files:
        site.use_files()

    assert NEW_PLAN not in await site.apply(directory("member"), clouds.oidc())
    assert NEW_PLAN not in await site.change("delete", "--yes")


async def test_restore_plans_the_removal_of_an_added_option(site):
    clouds.add_directory(site.cloud)
    del stored_ldap(site)["user_filter"]
    await site.apply(clouds.adopting(clouds.ldap(filter=None)))
    await site.apply(merge_patch(clouds.adopting(clouds.ldap()), {"spec": {"onDelete": "Restore"}}))

    assert NEW_PLAN not in await site.change("delete", "--yes")
    assert "user_filter" not in stored_ldap(site)


async def test_same_target_with_other_content_is_asked_again(site):
    await site.apply(directory())
    domain = site.cloud.domains[site.cloud.domain_id("corp")]
    site.declare(merge_patch(directory(), {"spec": {"domain": {"description": "new"}}}))

    with answering(lambda: domain.update(enabled=False), refuse), pytest.raises(RefusedError):
        await site.change("apply")

    assert not domain["enabled"]


@pytest.mark.parametrize("files", [False, True])
async def test_held_change_does_not_count_as_shown(site, files, monkeypatch):
    def is_delivered():
        return NOBODY in str((site.out / "domains/keystone.corp.conf").read_text() if files else stored_ldap(site))

    def add_users():
        monkeypatch.setattr("tests.keystone.state.harness.NOBODY", "(ou=other)")

    if files:
        site.use_files()
    await site.apply(directory())
    site.declare(directory(filter=NOBODY))

    with answering(add_users, refuse), pytest.raises(RefusedError):
        await site.change("apply")
    assert not is_delivered()

    assert NOBODY in await site.change("apply", "--yes")
    assert is_delivered()


async def test_number_of_plans_is_bounded(site):
    await site.apply(directory())
    domain = site.cloud.domains[site.cloud.domain_id("corp")]
    site.declare(merge_patch(directory(), {"spec": {"domain": {"description": "new"}}}))

    toggle = answering(lambda: domain.update(enabled=not domain["enabled"]))
    with toggle, pytest.raises(RefusedError, match="each of 5 plans"):
        await site.change("apply")


@contextmanager
def plans_in_request_log(cloud):
    to_text = PlanReport.to_text

    def logged(plan):
        cloud.accepted.append(("PLAN", "", plan))
        return to_text(plan)

    cloud.accepted.clear()
    with patch.object(PlanReport, "to_text", logged):
        yield


def assert_writes_were_shown(cloud, names):
    """Compare roles by the names in the plan's text, and other writes by their target and resulting fields."""

    def stable(value):
        return json.loads(re.sub(r"\b[0-9a-f]{32}\b", lambda id: names.get(id[0], "trial"), json.dumps(value)))

    def shows(change, method, path, body):
        if grant := re.fullmatch(r"/v3/domains/(\w+)/groups/(\w+)/roles/(\w+)", path):
            domain, group, role = map(names.get, grant.groups())
            return (change.write.method, change.title) == (method, f"role {role} of group {group} on domain {domain}")

        sent = stable(next(iter((body or {}).values()), {}))
        sent.pop("explicit_domain_id", None)
        sent.get("ldap", {}).pop("password", None)
        has_target = stable(change.request) == stable(f"{method} {path.removeprefix('/v3')}")
        return has_target and sent.items() <= stable(change.write.after or {}).items()

    shown = []
    for method, path, body in cloud.accepted:
        if method == "PLAN":
            shown = [change for change in body.changes if not change.held]
        elif method != "GET" and not path.startswith(("/v3/auth/", "/v3/services")):
            matches = [change for change in shown if shows(change, method, path, body)]
            assert matches, f"not shown: {method} {path}"
            shown.remove(matches[0])


def names_in(cloud):
    objects = cloud.domains | cloud.federated.groups | cloud.federated.roles
    return {id: obj["name"] for id, obj in objects.items() if "trial" not in obj["name"]}


@pytest.mark.acceptance
@pytest.mark.parametrize("seed", SEEDS)
async def test_every_write_was_in_the_last_printed_plan(site, seed):
    rng = random.Random(seed)
    cloud = site.cloud
    redirect = cloud.redirect

    def roles():
        return rng.sample(["member", "reader"], rng.randint(1, 2))

    def disturb():
        change_by_hand(rng, cloud)
        cloud.directory_is_down = rng.random() < 0.2
        cloud.redirect = "" if rng.random() < 0.2 else redirect
        for config in cloud.configs.values():
            if rng.random() < 0.3:
                config["ldap"] = config["ldap"] | rng.choice([{"url": UNREACHABLE_URL}, {"password": "wrong"}])

    for command in ("apply", "apply", "apply", "delete"):
        corp = directory(*roles(), filter=rng.choice([clouds.STAFF, "(ou=north)", None, NOBODY]))
        site.declare(corp, clouds.oidc(roles=roles(), claim=rng.choice(["OIDC-sub", "OIDC-sub", "OIDC-email"])))
        names = names_in(cloud)
        disturb()

        with plans_in_request_log(cloud), answering(disturb, disturb, agree, agree, agree):
            await site.change(command, status=None)

        assert_writes_were_shown(cloud, names | names_in(cloud))
