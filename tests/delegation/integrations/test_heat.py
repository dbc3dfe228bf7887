"""Released Heat on grants: old trusts, other users, paused and dead grants, and outages."""

import json
from contextlib import contextmanager
from pathlib import Path

import pytest
import requests
from tests.real.delegation.cloud import running_cloud
from tests.real.delegation.heat_deployment import HeatDeployment, Stack
from tests.real.process import poll

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(900)]


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Heat on grants, with trusts forbidden. `old_stacks` were created before, each for one test."""
    folder = tmp_path_factory.mktemp("heat")
    with running_cloud(folder / "keystone") as cloud, (site := HeatDeployment(folder, cloud)).servers():
        site.add_trustee()
        site.heat.start()
        site.old_stacks = [site.new_stack() for _ in range(4)]
        site.use_grants()
        site.forbid_trusts()
        site.heat.start()
        yield site


@pytest.fixture
def stack(site):
    return site.new_stack()


@contextmanager
def restarted(site, conf="", workers=1):
    site.heat.configure("4-test", conf)
    try:
        site.heat.start(workers)
        yield
    finally:
        site.heat.configure("4-test", "")
        site.heat.start()


@contextmanager
def client_changed(site, change, undo):
    site.run(f"moorage delegation client update heat --os-cloud admin {change}")
    try:
        yield
    finally:
        site.run(f"moorage delegation client update heat --os-cloud admin {undo}")


def grant_ids(site, stack):
    return [grant["id"] for grant in site.grants(stack.user)]


def test_a_trust_works_until_an_update_moves_it(site):
    stack = site.old_stacks.pop()
    assert stack.scale_up().ok
    assert stack.update(stack.user.application_credential()[1]).ok
    assert (len(site.trusts(stack.user)), site.grants(stack.user)) == (1, [])
    assert stack.update().ok
    assert (site.trusts(stack.user), len(site.grants(stack.user))) == ([], 1)
    assert stack.scale_up().ok
    assert site.image_count(stack.user) == 2


@pytest.mark.parametrize("kind", ["trust", "grant"])
def test_offboarding_names_the_stack_that_stops(site, kind):
    stack = site.old_stacks.pop() if kind == "trust" else site.new_stack()
    stack_id = stack.show()["id"]
    webhook = stack.webhook()
    assert stack.scale_up(webhook).ok

    site.add_cloud("operator", auth=site.account("admin", project_name="admin", project_domain_id="default"))
    result = json.loads(site.run(f"moorage keystone offboard {stack.user.name} --os-cloud operator --yes -o json"))

    assert [(item["id"], item["certain"]) for item in result["dependents"]] == [(stack_id, True)]
    assert [item["state"] for item in result["access"] if item["kind"] == kind] == ["suspended"]

    response = requests.post(webhook, timeout=200)
    if kind == "trust":  # Heat accepts the signal before it uses the trust
        log = site.cloud.server.folder / "keystone.log"
        poll(lambda: "Trustor is disabled" in log.read_text(), what="Keystone refuses the trust")
    else:
        assert not response.ok
    assert site.image_count(stack.user) == 1


def test_deletion_removes_a_trust_and_creates_no_grant(site):
    stack, created = site.old_stacks.pop(), site.audit("service_grant.create")
    assert stack.delete().ok
    assert (site.trusts(stack.user), site.audit("service_grant.create")) == ([], created)


def test_a_trust_without_a_password_is_reported_and_moved(site):
    stack = site.old_stacks.pop()
    with restarted(site, "[trustee]\npassword =\n"):
        assert stack.scale_up().status_code == 403
        assert stack.show()["stack_status"] == "CHECK_FAILED"
        assert stack.update().ok
        assert stack.scale_up().ok


def test_only_another_users_update_replaces_a_live_grant(site, stack):
    before = grant_ids(site, stack)
    assert stack.update().ok
    assert grant_ids(site, stack) == before
    bob = site.cloud.user("member", project_id=stack.user.project_id, domain_id=site.cloud.create("domain"))
    assert stack.update(bob.token).ok
    assert [grant["grantor_user_id"] for grant in site.grants(bob)] == [bob.id]
    assert stack.scale_up().ok
    assert site.audit("service_grant.redeem")[-1]["attachments"][0]["content"]["grantor_user_id"] == bob.id


def test_a_deleted_grant_is_reported_once_and_replaced(site, stack):
    [grant] = site.grants(stack.user)
    requests.delete(grant["links"]["self"], headers={"X-Auth-Token": stack.user.token}).raise_for_status()
    assert [stack.scale_up().status_code for _ in range(3)] == [403] * 3
    assert [event["resource_status"] for event in stack.events() if grant["id"] in event["resource_status_reason"]] == [
        "CHECK_FAILED"
    ]
    assert stack.update().ok
    assert stack.scale_up().ok


def test_a_user_who_cannot_grant_deletes_a_stack_with_an_unusable_grant(site, stack):
    assert stack.scale_up().ok
    webhook, bob = stack.webhook(), site.cloud.user("member", project_id=stack.user.project_id)
    stack.user.unassign("member")
    stack.user = bob
    assert stack.scale_up(webhook).status_code == 403
    assert stack.delete(bob.application_credential()[1]).ok
    assert (site.grants(bob), site.image_count(bob)) == ([], 0)


@pytest.mark.parametrize(
    ("change", "undo"), [("--disable", "--enable"), ("--max-role operator", "--max-role member --max-role reader")]
)
def test_a_paused_grant_is_reported_and_kept(site, stack, change, undo):
    before = grant_ids(site, stack)
    with client_changed(site, change, undo):
        assert [stack.scale_up().status_code for _ in range(2)] == [403] * 2
        assert stack.show()["stack_status"] == "CREATE_COMPLETE"
        assert sum("is paused" in event["resource_status_reason"] for event in stack.events()) == 1
        assert stack.update().ok
    assert grant_ids(site, stack) == before
    assert stack.scale_up().ok


def test_without_trusts_a_role_above_the_ceiling_is_dropped_and_reported(site):
    stack = Stack(site, "web", site.cloud.user("member", "operator"))
    assert stack.create().ok
    assert any("operator" in event["resource_status_reason"] for event in stack.events())
    assert len(site.grants(stack.user)) == 1


def test_an_administrators_stack_works_without_admin(site):
    with client_changed(site, "--unset max-role", "--max-role member --max-role reader"):
        stack = Stack(site, "web", site.cloud.user("admin"))
        assert stack.create().ok
        [grant] = site.grants(stack.user)
        assert {role["name"] for role in grant["roles"]} == {"manager", "member", "reader"}
        assert any("lacks the roles admin" in event["resource_status_reason"] for event in stack.events())

        assert stack.scale_up().ok
        assert site.image_count(stack.user) == 1
        assert stack.update().ok
        assert stack.delete().ok
        assert (site.grants(stack.user), site.image_count(stack.user)) == ([], 0)


def test_a_refused_grant_fails_creation_with_its_reason(site):
    stack = Stack(site, "web", site.cloud.user("member"))
    response = stack.create(stack.user.application_credential()[1])
    assert (response.status_code, stack.show()) == (403, None)
    assert "log in as the user" in response.json()["error"]["message"]


def test_an_outage_at_the_engine_is_retryable_and_changes_nothing(site, stack):
    before, key = grant_ids(site, stack), Path(site.svid["svid_key"])
    bob = site.cloud.user("member", project_id=stack.user.project_id)
    other = Stack(site, "other", stack.user)
    hidden = key.rename(key.with_suffix(".hidden"))
    try:
        responses = [stack.scale_up(), stack.update(), stack.update(bob.token), stack.delete(), other.create()]
    finally:
        hidden.rename(key)
    assert [(response.status_code, "try again later" in response.text) for response in responses] == [(500, True)] * 5
    assert (grant_ids(site, stack), stack.show()["stack_status"], other.show()) == (before, "CREATE_COMPLETE", None)
    assert stack.scale_up().ok


def test_a_stopped_delegation_service_is_retryable(site, stack):
    before, webhook = grant_ids(site, stack), stack.webhook()
    site.stop_delegation()
    try:
        assert requests.post(webhook).status_code in (500, 503)
    finally:
        site.start_delegation()
    assert stack.scale_up().ok
    assert (grant_ids(site, stack), site.image_count(stack.user)) == (before, 1)


def test_each_worker_checks_signals_and_redeems_at_most_once(site, stack):
    with restarted(site, workers=2):
        before, webhook = len(site.audit("service_grant.redeem")), stack.webhook()
        assert stack.scale_up().ok
        assert len(site.audit("service_grant.redeem")) - before <= 2
        stack.user.unassign("member")
        assert [requests.post(webhook).status_code for _ in range(4)] == [403] * 4


def test_grants_work_without_the_patch(site):
    with restarted(site, "[service_grants]\npatch_engine = false\n"):
        stack = site.new_stack()
        assert stack.scale_up().ok
        assert site.image_count(stack.user) == 1
        assert stack.delete().ok
        assert site.grants(stack.user) == []


def test_reauthentication_uses_and_repairs_the_grant(site):
    with restarted(site, "[DEFAULT]\nreauthentication_auth_method = trusts\n"):
        stack = site.new_stack()
        [grant] = site.grants(stack.user)
        assert grant["last_redeemed_at"]
        requests.delete(grant["links"]["self"], headers={"X-Auth-Token": stack.user.token}).raise_for_status()
        assert stack.update().ok
        assert stack.scale_up().ok
