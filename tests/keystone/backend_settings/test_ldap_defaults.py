"""An LDAP backend is safe with only its required fields, and one line chooses the other behaviour."""

from datetime import UTC, datetime

import pytest

from moorage.core.redaction import redacted
from moorage.keystone.backend.admission import ADMISSION
from moorage.keystone.backend.clients.ldap.result import ProbeResult
from moorage.keystone.backend.rollout import identity_gate
from moorage.keystone.backend.rollout.ldap_detection import awaits_record, detected
from moorage.keystone.backend.rollout.reverts import options_edit
from moorage.keystone.backend_settings.compare.ldap_lost_lines import OptionsEdit, section_of
from moorage.keystone.backend_settings.ldap.defaults import connection_defaults
from moorage.keystone.backend_settings.ldap.disabled_accounts import (
    ACCOUNT_CONTROL,
    ACCOUNT_LOCK,
    ENABLED,
    EVERYONE_ENABLED,
    NOT_LOCKED,
    enabled_options,
)
from moorage.keystone.delivery.records.accepted import record
from moorage.keystone.types.backend import KIND, DisabledAccounts
from moorage.schema.review import Review

CA = {"tls": {"caBundleSecretRef": {"name": "ca"}}}
LOCK = DisabledAccounts(permanent_lock=True)
USE_TLS = "spec.extraOptions[use_tls]"


def manifest(users=None, extra=None, **ldap):
    required = {
        "url": "ldap://directory.test",
        "bindCredentialsSecretRef": {"name": "bind"},
        "suffix": "dc=test",
        "users": {"treeDN": "ou=people,dc=test", **(users or {})},
    }
    spec = {"keystoneRef": {"name": "keystone"}, "domain": {"name": "corp"}, "type": "LDAP", "ldap": required | ldap}
    return {
        "apiVersion": f"{KIND.group}/{KIND.version}",
        "kind": KIND.kind,
        "metadata": {"name": "corp", "namespace": "openstack"},
        "spec": spec | ({"extraOptions": extra} if extra else {}),
    }


def spec_of(*arguments, **fields):
    return KIND.parse(manifest(*arguments, **fields)).spec


def refused(obj, old=None, parent=None):
    review = Review("UPDATE" if old else "CREATE", obj, old, (), datetime.now(UTC), parent)
    return [error.path for error in ADMISSION.judge(review).errors]


@pytest.mark.parametrize(
    ("users", "found", "options"),
    [
        ({}, None, ACCOUNT_LOCK.options),
        ({"objectClass": "user"}, None, ACCOUNT_CONTROL.options),
        ({"idAttribute": "sAMAccountName"}, None, ACCOUNT_CONTROL.options),
        ({"nameAttribute": "userPrincipalName"}, None, ACCOUNT_CONTROL.options),
        ({}, DisabledAccounts(attribute="userAccountControl"), ACCOUNT_CONTROL.options),
        ({"objectClass": "user"}, DisabledAccounts(attribute="nsAccountLock"), ACCOUNT_LOCK.options),
        ({}, DisabledAccounts(attribute="enabled"), ENABLED.options),
        ({}, DisabledAccounts(attribute="nsAccountLock", would_exclude=("nova",)), EVERYONE_ENABLED),
    ],
)
def test_detected_flag_outranks_the_one_that_the_manifest_suggests(users, found, options):
    assert enabled_options(section_of(spec_of(users), found)) == options


@pytest.mark.parametrize(
    ("stated", "rendered"),
    [(None, NOT_LOCKED), ("(a=1)", f"(&(a=1){NOT_LOCKED})"), (f"(&{NOT_LOCKED}(a=1))", f"(&{NOT_LOCKED}(a=1))")],
)
def test_permanent_lock_extends_the_user_filter(stated, rendered):
    assert section_of(spec_of({"filter": stated}), LOCK)["user_filter"] == rendered


def test_stated_flag_replaces_every_default():
    section = section_of(spec_of(extra=EVERYONE_ENABLED), DisabledAccounts(attribute="enabled", permanent_lock=True))

    assert enabled_options(section) == EVERYONE_ENABLED
    assert "user_filter" not in section


@pytest.mark.parametrize(
    ("stored", "found", "record"),
    [
        ({}, None, {}),
        ({"permanentLock": True}, None, {"permanentLock": True}),
        ({"permanentLock": True}, {}, {}),
        ({}, {"permanentLock": True}, {"permanentLock": True}),
        ({"attribute": "enabled"}, {}, {"attribute": "enabled"}),
        ({"attribute": "enabled"}, {"attribute": "nsAccountLock"}, {"attribute": "nsAccountLock"}),
        ({"attribute": "enabled", "wouldExclude": ["nova"]}, {}, {"attribute": "enabled", "wouldExclude": ["nova"]}),
    ],
)
def test_record_follows_the_directory_and_outlasts_an_outage(stored, found, record):
    status = {"status": {"disabledAccounts": stored}}
    finding = None if found is None else DisabledAccounts.model_validate(found)
    probed = ProbeResult("True", "DirectoryAnswers", "", disabled_accounts=finding)
    backend = KIND.parse(manifest() | status)

    assert detected(backend, probed).to_wire() == record
    assert awaits_record(backend, probed) == (record != stored)
    assert not awaits_record(KIND.parse(manifest(extra=EVERYONE_ENABLED) | status), probed)


def test_backend_without_a_record_or_a_probe_has_no_flag():
    assert detected(KIND.parse(manifest()), None) == DisabledAccounts()


@pytest.mark.parametrize(
    ("old", "new", "omitted"),
    [
        (spec_of(), spec_of(extra=EVERYONE_ENABLED), []),
        (spec_of({"filter": "(a=1)"}), spec_of(), ["user_filter"]),
        (spec_of(extra={"query_scope": "sub", **EVERYONE_ENABLED}), spec_of(extra=EVERYONE_ENABLED), ["query_scope"]),
        (spec_of(extra=EVERYONE_ENABLED), spec_of(extra={"user_enabled_attribute": "active"}), []),
        (spec_of(extra=dict(ACCOUNT_LOCK.options)), spec_of(extra=EVERYONE_ENABLED), ["user_enabled_attribute"]),
    ],
)
def test_only_what_the_manifest_had_stated_is_a_lost_line(old, new, omitted):
    accepted = record(KIND.parse(manifest() | {"spec": old.to_wire()})).to_wire()
    backend = KIND.parse(manifest() | {"spec": new.to_wire(), "status": {"accepted": accepted}})

    edit = options_edit(backend, section_of(old, LOCK), section_of(new, LOCK), datetime.now(UTC))

    assert edit.omitted == edit.lost_lines == omitted
    assert edit.must_pass == bool(set(omitted) - {"query_scope"})


def test_served_flag_counts_as_stated_without_a_record():
    served = section_of(spec_of(), DisabledAccounts(attribute="userAccountControl"))

    edit = options_edit(KIND.parse(manifest()), served, section_of(spec_of()), datetime.now(UTC))

    assert "user_enabled_mask" in edit.omitted


def test_lost_line_of_no_effect_on_access_is_not_held():
    edit = OptionsEdit.between(spec_of({"mailAttribute": "email", "idAttribute": "uid"}), spec_of())

    assert (len(edit.omitted), edit.lost_lines) == (2, [])


def test_default_flag_is_taken_back_only_for_a_lost_flag():
    lost_flag = OptionsEdit.between(spec_of(extra={"user_enabled_attribute": "active"}), spec_of())
    old = spec_of({"filter": "(a=1)"})
    detected_since = OptionsEdit(
        section_of(old), section_of(spec_of(), DisabledAccounts(attribute="enabled")), spec_of(), had_default_flag=True
    )

    assert enabled_options(lost_flag.restored) == {"user_enabled_attribute": "active"}
    assert enabled_options(detected_since.restored) == ENABLED.options


def test_lost_line_is_shown_without_the_added_lock():
    edit = OptionsEdit(section_of(spec_of({"filter": "(a=1)"}), LOCK), section_of(spec_of(), LOCK), spec_of())

    assert "(now (a=1), default (objectClass=*))" in edit.omissions(edit.omitted, "If so")


def test_lock_is_not_taken_for_a_password():
    assert redacted(NOT_LOCKED) == NOT_LOCKED


@pytest.mark.parametrize(
    ("old", "lost"),
    [(spec_of(extra={"query_scope": "sub"}), []), (spec_of({"filter": "(a=1)"}), ["user_filter"])],
)
def test_untested_revert_may_only_remove_access(old, lost):
    assert OptionsEdit(section_of(old), section_of(spec_of()), spec_of(), is_revert=True).lost_lines == lost


@pytest.mark.parametrize(
    ("spec", "use_tls"),
    [
        (spec_of(**CA), "true"),
        (spec_of(extra={"use_tls": "false"}, **CA), "false"),
        (spec_of(url="ldaps://directory.test", **CA), None),
        (spec_of(), None),
    ],
)
def test_ca_turns_starttls_on(spec, use_tls):
    assert section_of(spec).get("use_tls") == use_tls


def test_starttls_that_nobody_wrote_must_pass_its_test():
    plain = section_of(spec_of())
    implied, stated = spec_of(**CA), spec_of(extra={"use_tls": "true"}, **CA)

    assert OptionsEdit(plain, section_of(implied), implied).must_pass
    assert 'use_tls: "false"' in OptionsEdit(plain, section_of(implied), implied).with_tls_advice("fails")
    assert OptionsEdit(plain, section_of(stated), stated).with_tls_advice("fails") == "fails"
    assert not OptionsEdit(plain, section_of(stated), stated).must_pass
    assert not OptionsEdit(section_of(implied), section_of(implied), implied).must_pass


def edited(old, new, **recorded):
    accepted = record(KIND.parse(old)).to_wire() | recorded
    return identity_gate.gate(KIND.parse(new | {"status": {"accepted": accepted}}))


@pytest.mark.parametrize("old", [manifest(**CA), manifest(extra={"use_tls": "true"})])
def test_lost_line_does_not_end_starttls(old):
    served, held, _ = edited(old, manifest())

    assert held.fields == (USE_TLS,)
    assert section_of(served.spec)["use_tls"] == "true"
    assert edited(old, manifest(extra={"use_tls": "false"})).held is None
    assert edited(old, manifest(url="ldaps://directory.test")).held is None


def test_settings_that_never_had_starttls_do_not_get_it_during_a_hold():
    served, held, _ = edited(manifest(**CA), manifest({"idAttribute": "uid"}, **CA), startTLS=None)

    assert held.fields == ("spec.ldap.users.idAttribute",)
    assert section_of(served.spec)["use_tls"] == "false"


@pytest.mark.parametrize(
    ("spec", "timeouts"),
    [
        (spec_of(), {"pool_connection_timeout": "10"}),
        (spec_of(extra={"pool_connection_timeout": "-1"}), {"pool_connection_timeout": "-1"}),
        (spec_of(pool={"enabled": False}), {"connection_timeout": "10"}),
    ],
)
def test_connection_has_a_timeout(spec, timeouts):
    assert {name: value for name, value in section_of(spec).items() if name.endswith("timeout")} == timeouts


@pytest.mark.parametrize(("page_size", "lifetime"), [("", None), ("0", None), ("500", "60")])
def test_only_paged_searches_get_short_lived_connections(page_size, lifetime):
    assert connection_defaults(page_size).get("pool_connection_lifetime") == lifetime


def keystone(tag):
    return {"metadata": {"name": "keystone"}, "spec": {"image": {"tag": tag}}}


BOTH_SCHEMES = {"url": "ldaps://one.test,ldap://two.test", **CA}
TEXT_FLAG = {"user_enabled_attribute": "active"}


@pytest.mark.parametrize(
    ("obj", "path"),
    [
        (manifest({"nameAttribute": "uid"}), "spec.ldap.users.idAttribute"),
        (manifest(groups={"treeDN": "dc=test", "nameAttribute": "sAMAccountName"}), "spec.ldap.groups.idAttribute"),
        (manifest({"filter": "uid=ann"}), "spec.ldap.users.filter"),
        (manifest({"treeDN": "people"}), "spec.ldap.users.treeDN"),
        (manifest(extra={"user_enabled_attribute": "nsAccountLock"}), "spec.extraOptions[user_enabled_attribute]"),
        (manifest(**BOTH_SCHEMES), "spec.ldap.url"),
        (manifest(extra=TEXT_FLAG), "spec.extraOptions[user_enabled_attribute]"),
    ],
)
def test_harmful_value_is_refused_only_when_it_is_new(obj, path):
    parent = keystone("27.0.0")
    relabelled = obj | {"metadata": obj["metadata"] | {"labels": {"team": "cloud"}}}

    assert set(refused(obj, parent=parent)) == {path}
    assert set(refused(obj, manifest(), parent)) == {path}
    assert refused(relabelled, obj, parent) == []


@pytest.mark.parametrize(
    ("obj", "tag"),
    [
        (manifest(), "27.0.0"),
        (manifest({"nameAttribute": "CN"}), "30.0.0"),
        (manifest({"nameAttribute": "uid", "idAttribute": "cn"}), "30.0.0"),
        (manifest(extra={"use_tls": "false"}, **BOTH_SCHEMES), "30.0.0"),
        (manifest(extra=TEXT_FLAG), "27.0.1"),
        (manifest(extra=TEXT_FLAG), "2025.1"),
        (manifest(extra={"user_enabled_invert": "false"}), "27.0.0"),
    ],
)
def test_stated_or_harmless_value_is_admitted(obj, tag):
    assert refused(obj, parent=keystone(tag)) == []
