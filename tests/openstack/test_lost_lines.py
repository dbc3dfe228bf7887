"""Which lost options and policy rules are kept. tests/guarantees/omissions judges them by real requests."""

import pytest

from moorage.core.edits import FORCE_ROLLOUT
from moorage.openstack.config.lost_lines import Lines, lost_lines
from moorage.openstack.config.oslo import POLICY_FILE, policy_file, policy_rules, shadowing_files
from moorage.openstack.types import PolicyOverrides

DELETE = "volume:delete"


@pytest.mark.parametrize(
    ("section", "key", "stricter", "harmless"),
    [
        ("security_compliance", "lockout_failure_attempts", "3", ""),
        ("security_compliance", "lockout_duration", "1801", "1800"),
        ("token", "expiration", "3599", "3600"),
        ("token", "expiration", "60", "7200"),
        ("token", "allow_rescope_scoped_token", "False", "Yes"),
        ("auth", "methods", "password,token", "external, password,token,oauth1,mapped,application_credential,openid"),
        ("application_credential", "user_limit", "0", "-1"),
        ("key_manager", "backend", "custom", "barbican"),
        ("keystone_authtoken", "token_cache_time", "-1", "600"),
        ("keystone_authtoken", "token_cache_time", "10", "300"),
        ("keystone_authtoken", "enforce_token_bind", "required", "Disabled"),
        ("keystone_authtoken", "enforce_token_bind", "strict", "permissive"),
        ("DEFAULT", "quota_volumes", "2", "-1"),
        ("DEFAULT", "use_default_quota_class", "false", "True"),
        ("DEFAULT", "image_conversion_disable", "true", "off"),
    ],
)
def test_only_a_stricter_value_is_kept(section, key, stricter, harmless):
    kept = lost_lines("Keystone", Lines({section: {"debug": "true", key: stricter}}), Lines())
    assert kept.options == {section: {key: stricter}}
    assert kept.held("Keystone").fields == (f"spec.extraConfig[{section}][{key}]",)

    assert lost_lines("Keystone", Lines({section: {key: harmless}}), Lines()).held("Keystone") is None


def test_stating_the_default_that_the_message_names_ends_the_hold():
    running = Lines({"token": {"expiration": "60"}})

    assert (
        'Restore the line, or write expiration: "3600"'
        in lost_lines("Keystone", running, Lines()).held("Keystone").message
    )
    assert lost_lines("Keystone", running, Lines({"TOKEN": {"expiration": "3600"}})).edits == ()


def test_other_lines_of_the_edit_are_applied():
    running = Lines({"token": {"expiration": "60"}, "trust": {"max_redelegation_count": "1"}}, {DELETE: "!"})
    overrides = PolicyOverrides(rules={"volume:get": "!"})
    config = {"token": {"caching": "false"}, "DEFAULT": {"debug": "true"}}

    fields = lost_lines("Cinder", running, Lines.declared(config, overrides)).spec_fields(config, overrides)

    assert fields["extra_config"] == {**running.options, **config, "token": {"expiration": "60", "caching": "false"}}
    assert fields["policy_overrides"].rules_ == {"volume:get": "!", DELETE: "!"}


@pytest.mark.parametrize(
    ("running", "declared", "kept"),
    [
        pytest.param({DELETE: "role:admin", "volume:get": "!"}, {}, [DELETE, "volume:get"], id="lost"),
        pytest.param({DELETE: "role:admin"}, {DELETE: "role:reader"}, [], id="stated"),
        pytest.param({DELETE: "!", "volume:get": "!"}, {DELETE: "!"}, ["volume:get"], id="one-of-two"),
        pytest.param({"a": "!", DELETE: "!"}, {}, [DELETE], id="after-a-helper"),
        pytest.param({DELETE: "@", "volume:get": "!"}, {}, ["volume:get"], id="allowed-everyone"),
        pytest.param({"a": "role:x", DELETE: "rule:a"}, {DELETE: "role:admin"}, [], id="unused-helper"),
        pytest.param({"a": "role:x", DELETE: "not rule:a"}, {DELETE: "not rule:a"}, ["a"], id="used-helper"),
        pytest.param({"admin_api": "role:x"}, {}, ["admin_api"], id="built-in-helper"),
        pytest.param({"volume:delte": "!"}, {DELETE: "!"}, [], id="typo-fixed"),
        pytest.param({"volume:delte": "!", DELETE: "!"}, {DELETE: "!"}, ["volume:delte"], id="unknown-operation"),
    ],
)
def test_lost_rules(running, declared, kept):
    found = lost_lines("Cinder", Lines(rules=running), Lines(rules=declared))
    assert found.rules == {name: running[name] for name in kept}


@pytest.mark.parametrize(("inline", "is_kept"), [({}, True), ({DELETE: "role:member"}, False)])
def test_lost_inline_rule_does_not_uncover_that_of_the_config_map(inline, is_kept):
    config_map = {"data": {POLICY_FILE: f'"{DELETE}": "role:reader"'}}
    old, new = (PolicyOverrides(rules=rules, configMapRef={"name": "policy"}) for rules in ({DELETE: "!"}, inline))
    files = {POLICY_FILE: policy_file(policy_rules(old, config_map)), **shadowing_files(old, config_map)}

    kept = lost_lines(
        "Cinder", Lines.mounted(files, "cinder.conf"), Lines.declared({}, new, policy_rules(new, config_map))
    )

    assert bool(kept.rules) == is_kept


def test_inline_rule_may_move_to_the_config_map():
    rules = {DELETE: "!"}
    assert lost_lines("Cinder", Lines(rules=rules, inline=frozenset(rules)), Lines(rules=rules)).edits == ()


def test_force_covers_only_its_own_lines():
    first, second = (lost_lines("Cinder", Lines(rules={DELETE: rule}), Lines()) for rule in ("!", "role:admin"))
    annotations = {FORCE_ROLLOUT: first.held("Cinder").revision}

    assert (first.unless_forced(annotations).rules, second.unless_forced(annotations)) == ({}, second)
