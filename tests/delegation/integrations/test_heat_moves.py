"""Released Heat moves stacks between trusts and grants, in a cloud that still allows trusts."""

import json

import pytest
import yaml
from tests.real.database import NAME
from tests.real.delegation.cloud import running_cloud
from tests.real.delegation.heat_deployment import HeatDeployment, Stack

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(900)]
TRUST = (1, 0)
GRANT = (0, 1)
ACCOUNT = {"type": "OS::Keystone::User", "properties": {"domain": "default"}}
REMOTE = {
    "type": "OS::Heat::Stack",
    "properties": {"context": {"region_name": "RegionOne"}, "template": "heat_template_version: wallaby"},
}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """`old` holds stacks that plain Heat created with trusts, each for one test."""
    folder = tmp_path_factory.mktemp("heat")
    with running_cloud(folder / "keystone") as cloud, (site := HeatDeployment(folder, cloud)).servers():
        site.add_trustee()
        site.heat.start()
        site.old = {"roles": create(site, "member", "operator"), "outage": create(site, "member")}
        site.use_grants()
        change_ceiling(site, "--add-max-role admin --add-max-role manager")
        site.heat.start()
        site.options = ""
        auditor = cloud.user("admin", name="auditor")
        site.add_cloud("auditor", auth=site.account("auditor", project_id=auditor.project_id))
        yield site


def configure(site, options=""):
    if options != site.options:
        site.options = options
        site.heat.configure("4-test", options)
        site.heat.start()


def change_ceiling(site, change):
    site.run(f"moorage delegation client update heat --os-cloud admin {change}")


def create(site, *roles, template=None):
    stack = Stack(site, "web", site.cloud.user(*roles))
    stack.template = template or stack.template
    response = stack.create()
    assert response.ok, response.text
    return stack


def group_of(site, member):
    template = yaml.safe_load(site.template)
    template["resources"]["group"]["properties"]["resource"] = member
    return template


def template_of(resource):
    return {"heat_template_version": "wallaby", "resources": {"only": resource}}


def held(site, user):
    return len(site.trusts(user)), len(site.grants(user))


def is_reported(site, stack, text):
    stack_id = stack.show()["id"]
    log = (site.heat.folder / "heat-engine.log").read_text().splitlines()
    is_logged = any("moorage_auth" in line and stack_id in line and text in line for line in log)
    return is_logged and any(text in event["resource_status_reason"] for event in stack.events())


def scales(stack):
    def size():
        url = f"{stack.url}/{stack.show()['id']}/resources?nested_depth=1"
        resources = stack.request("GET", url).json()["resources"]
        return sum("parent_resource" in item and item["resource_status"].endswith("COMPLETE") for item in resources)

    before = size()
    return stack.scale_up().ok and size() == before + 1


def listed(site, stack):
    rows = json.loads(site.run("moorage delegation stacks --os-cloud auditor -o json"))
    return {row["stack_id"]: row for row in rows}.get(stack.show()["id"])


def test_an_administrators_stack_keeps_admin_through_a_trust(site):
    configure(site)
    change_ceiling(site, "--unset max-role")
    try:
        stack = create(site, "admin")
    finally:
        change_ceiling(site, "--max-role admin --max-role manager --max-role member --max-role reader")

    assert held(site, stack.user) == TRUST
    assert is_reported(site, stack, "would lack the roles admin")
    assert scales(stack)


def test_a_trust_stays_until_the_ceiling_has_its_roles(site):
    configure(site)
    stack = site.old["roles"]
    assert scales(stack)

    assert stack.update().ok
    assert held(site, stack.user) == TRUST
    assert is_reported(site, stack, "operator")

    change_ceiling(site, "--add-max-role operator")
    try:
        assert stack.update().ok
    finally:
        change_ceiling(site, "--remove-max-role operator")
    assert held(site, stack.user) == GRANT
    [grant] = site.grants(stack.user)
    assert grant["last_redeemed_at"]
    assert grant["description"] == f"Heat stack web ({stack.show()['id']})"
    assert scales(stack)


def test_new_stacks_and_other_users_lose_no_roles(site):
    configure(site)
    stack = create(site, "member", "operator")
    assert held(site, stack.user) == TRUST
    assert is_reported(site, stack, "operator")

    bob = site.cloud.user("member", "operator", project_id=stack.user.project_id)
    assert stack.update(bob.token).ok
    assert held(site, bob) == TRUST
    assert site.trusts(stack.user) == []
    assert listed(site, stack)["lost_roles"] == ["operator"]


def test_a_trust_needs_no_delegation_service(site):
    configure(site)
    stack = site.old["outage"]
    bob = site.cloud.user("member", project_id=stack.user.project_id)

    site.stop_delegation()
    try:
        assert stack.update().ok
        assert is_reported(site, stack, "unavailable")
        assert len(site.trusts(stack.user)) == 1
        assert stack.update(bob.token).ok
        assert len(site.trusts(bob)) == 1
        assert stack.delete().ok
    finally:
        site.start_delegation()
    assert held(site, stack.user) == held(site, bob) == (0, 0)


def test_an_update_that_scales_keystone_users_gets_a_trust(site):
    configure(site)
    stack = create(site, "admin")
    assert [grant["description"] for grant in site.grants(stack.user)] == ["Heat stack web"]
    change = {
        "template": group_of(site, {"type": "My::Member"}),
        "environment": {"resource_registry": {"My::Member": "account.yaml"}},
        "files": {"account.yaml": yaml.safe_dump(template_of(ACCOUNT))},
    }

    assert stack.request("PUT", f"{stack.url}/{stack.show()['id']}/preview", json=change).ok
    assert stack.update(template=template_of(ACCOUNT | {"depends_on": "missing"})).status_code == 400
    assert held(site, stack.user) == GRANT

    assert stack.update(**change).ok
    assert held(site, stack.user) == TRUST
    assert is_reported(site, stack, "OS::Keystone::User")
    assert scales(stack)
    assert listed(site, stack)["needs_trust"] == ["OS::Keystone::User"]


def test_a_failed_write_leaves_the_stored_credential_working(site):
    configure(site)
    stack = create(site, "member")
    bob = site.cloud.user("member", project_id=stack.user.project_id)
    sql = site.heat.database.sql

    sql(f"CREATE TRIGGER {NAME}.fail BEFORE UPDATE ON {NAME}.user_creds FOR EACH ROW SIGNAL SQLSTATE '45000'")
    try:
        assert stack.update(bob.token).status_code == 500
    finally:
        sql(f"DROP TRIGGER {NAME}.fail")
    assert scales(stack)


def test_an_update_repairs_a_stack_without_a_credential(site):
    configure(site)
    stack = create(site, "member")
    site.heat.database.sql(f"UPDATE {NAME}.stack SET user_creds_id = NULL WHERE tenant = '{stack.user.project_id}'")

    assert stack.update().ok
    assert scales(stack)


def test_a_stack_returns_to_a_trust(site):
    configure(site)
    stack = create(site, "member")
    assert held(site, stack.user) == GRANT

    configure(site, "[service_grants]\nreturn_to_trusts = true\n")
    assert scales(stack)
    assert stack.update().ok
    assert held(site, stack.user) == TRUST
    assert scales(stack)


def test_a_stack_without_convergence_moves(site):
    configure(site, "[DEFAULT]\nconvergence_engine = false\n")
    stack = create(site, "member", "operator")
    assert held(site, stack.user) == TRUST
    bob = site.cloud.user("member", project_id=stack.user.project_id)

    assert stack.update(bob.token).ok
    assert held(site, stack.user) == GRANT
    assert scales(stack)


def test_a_chosen_project_drops_roles_and_regains_them(site):
    stack = Stack(site, "web", site.cloud.user("member", "operator"))
    configure(site, f"[service_grants]\ndrop_roles = true\nproject_ids = {stack.user.project_id}\n")
    assert held(site, create(site, "member").user) == TRUST

    assert stack.create().ok
    assert held(site, stack.user) == GRANT
    assert is_reported(site, stack, "operator")

    change_ceiling(site, "--add-max-role operator")
    try:
        assert stack.update().ok
    finally:
        change_ceiling(site, "--remove-max-role operator")
    [grant] = site.grants(stack.user)
    assert "operator" in [role["name"] for role in grant["roles"]]


@pytest.mark.parametrize(("role", "resource"), [("admin", ACCOUNT), ("member", REMOTE)], ids=["keystone", "remote"])
def test_reauthentication_uses_a_trust_where_a_grant_would_fail(site, role, resource):
    configure(site, "[DEFAULT]\nreauthentication_auth_method = trusts\nallow_trusts_redelegation = true\n")
    created = create(site, role, template=template_of(resource))
    assert created.update().ok

    extended = create(site, role, template=template_of({"type": "OS::Heat::None"}))
    assert held(site, extended.user) == GRANT
    assert extended.update(template=template_of(resource)).ok

    for stack in (created, extended):
        assert site.grants(stack.user) == []
        assert is_reported(site, stack, resource["type"])
