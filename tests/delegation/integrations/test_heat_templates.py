"""Which templates need a trust, and which stacks would lose roles."""

import pytest
import yaml
from tests.real.environments import ROOT

from moorage.delegation.admin.stacks import lost_roles
from moorage.delegation.roles import Ceiling
from moorage_auth.heat.templates import CALLS_KEYSTONE, DELEGATES, needs_trust

QUOTA = "OS::Nova::Quota"
ALARM = "OS::Aodh::EventAlarm"
KEY = "OS::Nova::KeyPair"


def resource(kind, **properties):
    return {"type": kind, "properties": properties}


def group(member):
    return resource("OS::Heat::AutoScalingGroup", resource=member)


def template(only):
    return {"resources": {"only": only}}


FILES = {
    "quota.yaml": yaml.safe_dump(template(resource(QUOTA))),
    "group.yaml": yaml.safe_dump(template(group(resource("My::Member")))),
    "cfn.template": '{\t"Resources": {"only": {"Type": "OS::Heat::Stack"}}}',
    "loop.yaml": yaml.safe_dump(template(resource("loop.yaml"))),
    "lookup.yaml": "parameters: {owner: {constraints: [{custom_constraint: keystone.user}]}}",
    "broken.yaml": "{",
}
REGISTRY = {
    "My::Member": "quota.yaml",
    "Short::*": "OS::Nova::*",
    "Grow::*": "Grow::More::*",
    "resources": {"only": {"My::Own": QUOTA, "hooks": ["pre-create"]}},
}


@pytest.mark.parametrize(
    ("only", "expected"),
    [
        (group(resource("OS::Nova::Server")), {}),
        (resource("AWS::AutoScaling::AutoScalingGroup"), {}),
        (resource("OS::Keystone::Project"), {"OS::Keystone::Project": True}),
        (resource(QUOTA), {QUOTA: False}),
        (resource(ALARM, alarm_actions=["trust+http://heat"]), {ALARM: False}),
        (group(resource(QUOTA)), {QUOTA: True}),
        (resource("group.yaml"), {QUOTA: True}),
        (resource("Short::Quota"), {QUOTA: False}),
        (resource("My::Own"), {QUOTA: False}),
        (group(resource("OS::Heat::ResourceGroup", resource_def=resource(QUOTA))), {QUOTA: True}),
        (resource("OS::Heat::ResourceChain", resources=["quota.yaml"]), {QUOTA: False}),
        (group(resource("cfn.template")), {"OS::Heat::Stack": True}),
        (group(resource("lookup.yaml")), {"keystone.user": True}),
        (group(resource(KEY, name="key")), {}),
        (group(resource(KEY, user="bob")), {KEY: True}),
        (group(resource(KEY, get_param="properties")), {KEY: True}),
        (group({"get_param": "member"}), {"a computed resource type": True}),
        (resource("https://user:secret@host/missing.yaml"), {"missing.yaml": True}),
        (resource("broken.yaml"), {"broken.yaml": True}),
        (resource("loop.yaml"), {}),
        (resource("Grow::Forever"), {}),
    ],
)
def test_findings(only, expected):
    findings = needs_trust(template(only), FILES, [REGISTRY])
    assert {finding.subject: finding.always for finding in findings} == expected


def test_the_guide_names_every_affected_type():
    guide = (ROOT / "docs/reference/delegation-services.md").read_text()
    assert [kind for kind in CALLS_KEYSTONE | DELEGATES if f"`{kind}`" not in guide] == []


@pytest.mark.parametrize(
    ("trustor", "project", "ceiling", "affected"),
    [
        ("alice", "web", ["member"], ["alice"]),
        ("carol", "web", ["member"], ["alice", "bob"]),
        ("alice", "other", ["member"], []),
        ("alice", "web", ["creator"], []),
        ("alice", "web", [], []),
    ],
)
def test_lost_roles(trustor, project, ceiling, affected):
    stacks = [{"id": name, "project": "web", "stack_owner": name} for name in ("alice", "bob")]
    trust = {"trustor": trustor, "project_id": project, "roles": [{"id": "creator", "name": "creator"}]}

    lost = lost_roles(stacks, [trust], Ceiling(ceiling))

    assert [stack_id for stack_id, roles in lost.items() if roles == ["creator"]] == affected
