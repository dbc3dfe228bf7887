"""Policy overrides and replaced lists, for both services."""

import json
import re

import pytest
from tests.openstack.rendered_examples import linted

from moorage.app.offline.lint import lint_manifests
from moorage.cinder.service.config import conf as cinder_conf
from moorage.cinder.types.service import KIND as CINDER
from moorage.keystone.service.config import conf as keystone_conf
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.openstack.config.policy import can_parse
from moorage.render.ini import read_ini
from moorage.runtime.manifests.files import Manifest

RULE_NAMES = {"Keystone": "identity:list_users", "Cinder": "volume:create"}
EXAMPLES = "cinder/[134]*.yaml"
FEDERATION = {"proxyImage": {"repository": "moorage/keystone-federation-proxy", "tag": "2.4-trixie"}}
CACHE = {"cache": {"servers": ["a:11211", "b:11211"]}}
LOGGING = {"logging": {"perLoggerLevels": {"own": "DEBUG"}}}
each_service = pytest.mark.parametrize("kind", RULE_NAMES)


def admitted(kind, **spec):
    [obj] = [obj for obj in linted(EXAMPLES, **{kind: spec}).admitted if obj["kind"] == kind]
    return obj


def warnings(kind, **spec):
    findings = linted(EXAMPLES, **{kind: spec}).findings
    assert [item.message for item in findings if item.severity == "error"] == []
    return {item.path: item.message for item in findings if item.kind == kind}


@pytest.mark.parametrize(
    "rule", ["!", "@", "", "role:a or !", "(!)", "not role:a and (role:b or user_id:%(target.id)s)", "role:a!"]
)
def test_valid_rule_is_parsed(rule):
    assert can_parse(rule)


@pytest.mark.parametrize(
    "rule",
    [
        "role:a or (role:b",
        "role:a)",
        "role:a or",
        "or",
        "role:a role:b",
        "admin",
        "! or admin",
        "role:a || role:b",
        "'a'",
    ],
)
def test_faulty_rule_is_not_parsed_and_logs_nothing(rule, caplog):
    assert (can_parse(rule), caplog.records) == (False, [])


@each_service
def test_unparseable_rule_draws_a_warning(kind):
    name = RULE_NAMES[kind]

    assert warnings(kind, policyOverrides={"rules": {name: "!"}}) == {}
    assert [*warnings(kind, policyOverrides={"rules": {name: "(role:a"}})] == [f"spec.policyOverrides.rules[{name}]"]


@each_service
def test_misspelt_name_gets_the_right_one(kind):
    name = RULE_NAMES[kind]

    [message] = warnings(kind, policyOverrides={"rules": {name[:-1]: "role:admin"}}).values()

    assert message.endswith(f"{name}?")


@each_service
def test_own_rule_must_be_used_and_defined(kind):
    uses, defines = {RULE_NAMES[kind]: "rule:auditor"}, {"auditor": "role:auditor"}

    assert warnings(kind, policyOverrides={"rules": uses | defines}) == {}
    for half in (uses, defines):
        assert len(warnings(kind, policyOverrides={"rules": half})) == 1
        assert warnings(kind, policyOverrides={"rules": half, "configMapRef": {"name": "other-half"}}) == {}


@each_service
@pytest.mark.parametrize(("rule", "count"), [("rule:auditor", 0), ("rule:auditor or", 1), (["list"], 1)])
def test_rules_of_a_config_map_are_checked(kind, rule, count):
    service = admitted(kind, policyOverrides={"rules": {"auditor": "role:a"}, "configMapRef": {"name": "policy"}})
    config_map = {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "policy", "namespace": "openstack"},
        "data": {"policy.yaml": json.dumps({RULE_NAMES[kind]: rule})},
    }

    findings = lint_manifests([Manifest("file", 1, service), Manifest("file", 2, config_map)], []).findings

    assert [item.path for item in findings] == ["spec.policyOverrides.configMapRef"] * count


LISTS = [
    ("Keystone", {}, "auth", "methods", "password,token,totp"),
    ("Keystone", {"federation": FEDERATION}, "auth", "methods", ",".join(keystone_conf.DEFAULT_METHODS)),
    ("Keystone", {}, "DEFAULT", "default_log_levels", "amqp=DEBUG"),
    ("Keystone", CACHE, "cache", "memcache_servers", "a:11211"),
    ("Cinder", {}, "DEFAULT", "scheduler_default_filters", "DriverFilter"),
    ("Cinder", LOGGING, "DEFAULT", "default_log_levels", "amqp=DEBUG"),
    ("Cinder", CACHE, "keystone_authtoken", "memcached_servers", "c:11211"),
]


@pytest.mark.parametrize(("kind", "spec", "section", "key", "value"), LISTS)
def test_replaced_list_prints_a_whole_one_that_draws_no_warning(kind, spec, section, key, value):
    path = f"spec.extraConfig[{section}][{key}]"

    whole = warnings(kind, extraConfig={section: {key: value}}, **spec)[path].split('"')[-2]

    assert set(value.split(",")) < set(whole.split(","))
    assert path not in warnings(kind, extraConfig={section: {key: whole}}, **spec)


def test_new_login_method_follows_the_present_ones():
    [message] = warnings("Keystone", extraConfig={"auth": {"methods": "totp,password,token"}}).values()

    assert f'"{",".join(keystone_conf.DEFAULT_METHODS)},ec2credential,totp"' in message


def test_unused_login_methods_may_be_dropped():
    methods = "password,token,application_credential,ec2credential"

    assert warnings("Keystone", extraConfig={"auth": {"methods": methods}}) == {}


def test_every_rendered_list_is_checked():
    keystone = KEYSTONE.parse(admitted("Keystone", federation=FEDERATION, **CACHE, **LOGGING))
    cinder = CINDER.parse(admitted("Cinder", **CACHE, **LOGGING))
    facts = keystone_conf.ConfigInputs(domains=True, federation=keystone_conf.FederationConfig({}))
    services = [
        (keystone_conf.config_files(keystone, facts)["keystone.conf"], keystone_conf.own_lists(keystone)),
        (cinder_conf.config_files(cinder, None)["cinder.conf"], cinder_conf.own_lists(cinder)),
    ]

    for text, checked in services:
        options = [(name, *item) for name, section in read_ini(text.decode()).items() for item in section.items()]
        lists = {(section, key) for section, key, value in options if re.fullmatch(r"\S+(,\S+)+", value)}

        assert lists
        assert lists <= {(own.section, own.key) for own in checked}
