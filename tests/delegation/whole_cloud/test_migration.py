"""Whatever works under a trust works under a grant, or the stack keeps its trust and says why."""

import json
import re
from pathlib import Path
from typing import NamedTuple

import pytest
import requests
from tests.delegation.whole_cloud.deployment import WholeCloud, reconfigured
from tests.delegation.whole_cloud.own_cinder import own_cinder
from tests.delegation.whole_cloud.stacks import Stack
from tests.real.delegation.cloud import running_cloud
from tests.real.environments import ROOT

from moorage.delegation.clients.models import SERVICE_GRANT

pytestmark = pytest.mark.timeout(1800)
acceptance = pytest.mark.acceptance

REAUTHENTICATION = {"DEFAULT": {"reauthentication_auth_method": "trusts"}}


class Scenario(NamedTuple):
    """A row of the guide's table. `obstacle` is what keeps the stack on its trust."""

    row: str
    roles: tuple[str, ...] = ("member",)
    obstacle: str = ""


SCENARIOS = {
    "server": Scenario("Servers with ports, volumes and Barbican secrets"),
    "encrypted-volume": Scenario("Encrypted volumes"),
    "admin-port": Scenario("Ports that need `admin`, which is in Heat's ceiling", ("admin",)),
    "port": Scenario("Anything, for an owner with a role above the ceiling", ("member", "operator"), "operator"),
    "quota": Scenario("Quotas", ("admin",), "OS::Neutron::Quota"),
    "project": Scenario("Keystone projects", ("admin",), "OS::Keystone::Project"),
    "remote-stack": Scenario("Remote stacks", obstacle="OS::Heat::Stack"),
}


@pytest.fixture(scope="module")
def whole(tmp_path_factory):
    """A cloud that has followed the guide. Each scenario's stack scaled on a trust before that, as the control."""
    folder = tmp_path_factory.mktemp("whole")
    with running_cloud(folder / "keystone") as keystone, WholeCloud(folder, keystone).servers() as cloud:
        # Only in this mode does Heat create trusts that allow redelegation, which a remote stack needs.
        with reconfigured(cloud, "heat-engine", REAUTHENTICATION):
            cloud.stacks = {name: Stack(cloud, keystone.user(*item.roles), name) for name, item in SCENARIOS.items()}

        cloud.nested = Stack(cloud, keystone.user("member"), "port", parent="nested-group")
        for stack in (*cloud.stacks.values(), cloud.nested):
            stack.scale_up()

        cloud.deploy_delegation()
        cloud.register("heat")
        cloud.run("moorage delegation client update heat --add-max-role admin --add-max-role manager --os-cloud admin")
        cloud.accept_tokens("nova", "neutron", "glance", "barbican", "heat")
        cloud.report_without_cinder = json.loads(cloud.check_services("-o json", status=1))
        cloud.accept_tokens("cinder")

        cloud.listed = {row["stack_id"]: row for row in json.loads(cloud.list_stacks("-o json"))}
        cloud.configure_heat()
        yield cloud


def grant_token(whole, user):
    whole.add_cloud("user", auth=whole.account(user.name, project_id=user.project_id))
    grant = json.loads(whole.run("moorage delegation grant create Heat --os-cloud user -o json"))

    url = f"https://127.0.0.1:{whole.internal_port}/v4/oauth2/default/token"
    form = {"grant_type": SERVICE_GRANT, "grant_id": grant["id"]}
    svid = whole.svid
    return requests.post(url, form, cert=(svid["svid_cert"], svid["svid_key"]), verify=svid["bundle"]).json()[
        "access_token"
    ]


def trust_token(whole, user, role="member"):
    trustee = whole.cloud.bob
    trust_id = user.trust(trustee, roles=[{"id": whole.cloud.roles[role]}])
    return trustee.login({"OS-TRUST:trust": {"id": trust_id}})


def faults(report):
    return {(row["service"], row["calls"]) for row in report if row["fix"]}


def test_the_guide_lists_these_scenarios():
    guide = (ROOT / "docs/delegation/migrate-from-trusts.md").read_text()
    rows = dict(re.findall(r"^\| (.+?) \| Works \| (Works|The stack keeps its trust) \|$", guide, re.MULTILINE))
    assert rows == {item.row: "The stack keeps its trust" if item.obstacle else "Works" for item in SCENARIOS.values()}


@acceptance
@pytest.mark.parametrize("name", SCENARIOS)
def test_a_stack_scales_after_its_update(whole, name):
    stack = whole.stacks[name]
    obstacle = SCENARIOS[name].obstacle
    trusts = whole.trusts(stack.user)

    stack.update()

    if obstacle:
        # A remote stack has a credential of its own, which can move.
        assert whole.credentials(stack.user) == (["trust", "grant"] if name == "remote-stack" else ["trust"])
        assert whole.trusts(stack.user)[0] in trusts
        assert not any(stack.id in grant["description"] for grant in whole.grants(stack.user))
        assert any(obstacle in event["resource_status_reason"] for event in stack.events())
        assert obstacle in " ".join(whole.listed[stack.id]["notes"])
    else:
        assert whole.credentials(stack.user) == ["grant"]
        assert stack.id not in whole.listed

    stack.scale_up()
    stack.delete()
    assert not whole.grants(stack.user)


@acceptance
def test_a_webhook_of_a_nested_stack_follows_the_move(whole):
    whole.nested.update()

    assert whole.credentials(whole.nested.user) == ["grant"]
    whole.nested.scale_up()


@acceptance
def test_the_check_names_only_the_service_that_was_left_out(whole):
    assert faults(whole.report_without_cinder) == {("cinder", None)}

    report = json.loads(whole.check_services("-o json"))
    assert {row["calls"] for row in report if row["result"] == "ok"} >= {"network", "block-storage", "image"}
    assert not whole.grants(whole.alice)


@acceptance
def test_the_check_finds_a_service_that_cannot_make_its_second_hop(whole):
    """Without a catalog, as with the filter of 0.3.0, Nova still serves its plain lists."""
    with reconfigured(whole, "nova", {"keystone_authtoken": {"include_service_catalog": False}}):
        found = faults(json.loads(whole.check_services("-o json", status=1)))

    assert ("nova", "network") in found
    assert ("nova", None) not in found


@acceptance
def test_quotas_need_an_existing_project(whole):
    admin = whole.cloud.user("admin")
    quota = {"quota_set": {"instances": 12}}

    for token in (trust_token(whole, admin, "admin"), grant_token(whole, admin)):
        paths = [f"/os-quota-sets/{project_id}" for project_id in (whole.alice.project_id, "0" * 32)]
        assert [whole.send(admin, "PUT", "nova", path, quota, token).status_code for path in paths] == [200, 400]


@acceptance
def test_an_outage_affects_only_grants(whole):
    on_grant = Stack(whole, whole.cloud.user("member"), "port")
    on_trust = Stack(whole, whole.cloud.user("member", "operator"), "port")

    whole.stop_delegation()
    try:
        assert whole.boot_server(whole.cloud.bob) == "ACTIVE"
        on_trust.update()
        on_trust.scale_up()
        refusal = on_grant.signal()
    finally:
        whole.start_delegation()

    assert refusal.status_code >= 500
    assert "delegation service" in refusal.text
    on_grant.scale_up()


@acceptance
def test_a_stack_that_moved_back_scales_on_a_stock_heat(whole):
    stack = Stack(whole, whole.cloud.user("member"), "port")
    assert whole.credentials(stack.user) == ["grant"]

    with reconfigured(whole, "heat-engine", {"service_grants": {"return_to_trusts": True}}):
        stack.scale_up()
        stack.update()
        assert whole.credentials(stack.user) == ["trust"]

        whole.services.write_conf("heat")
        whole.services.start("heat-engine")
        stack.scale_up()


@acceptance
def test_stacks_work_with_reauthentication(whole):
    with reconfigured(whole, "heat-engine", REAUTHENTICATION):
        for name in ("quota", "project", "remote-stack", "admin-port"):
            scenario = SCENARIOS[name]
            stack = Stack(whole, whole.cloud.user(*scenario.roles), name, parent="")
            stack.update()
            assert set(whole.credentials(stack.user)) == {"trust" if scenario.obstacle else "grant"}, name


@acceptance
def test_nova_exchanges_a_users_token_and_forwards_the_others(whole):
    spiffe_id = "spiffe://dev.example/service/nova"
    certificate, key = whole.run(f"moorage delegation dev-svid {spiffe_id} --out {whole.folder}/nova").split()
    policy = "--display-name Nova --on-behalf-of --max-operation-lifetime 1h"
    whole.run(f"moorage delegation client create nova --spiffe-id {spiffe_id} {policy} --os-cloud admin")

    options = whole.svid | {
        "auth_url": f"https://127.0.0.1:{whole.internal_port}",
        "svid_cert": certificate,
        "svid_key": key,
    }
    script = Path(__file__).with_name("exchanging_compute.py")
    whole.services.launchers["nova-compute"] = [whole.services.venv / "bin" / "python", script, json.dumps(options)]
    whole.services.start("nova-compute")

    user = whole.cloud.user("member")
    try:
        for token in (trust_token(whole, user), grant_token(whole, user)):
            assert whole.boot_server(user, token) == "ACTIVE"
        assert not whole.audit("on_behalf_of.exchange")

        assert whole.boot_server(user) == "ACTIVE"
        assert whole.audit("on_behalf_of.exchange")
    finally:
        whole.services.launchers.clear()
        whole.services.start("nova-compute")


@acceptance
def test_stacks_use_moorages_cinder_on_ceph(whole, tmp_path):
    with own_cinder(whole, tmp_path) as cinder:
        assert {condition["status"] for condition in cinder["status"]["conditions"]} == {"True"}
        assert not faults(json.loads(whole.check_services("-o json")))

        for name in ("server", "encrypted-volume"):
            stack = Stack(whole, whole.cloud.user("member"), name)
            stack.scale_up()
            assert whole.credentials(stack.user) == ["grant"]
