"""The checks that all types of backend share."""

from dataclasses import replace

import pytest
from tests.keystone.backend.snapshots import snapshot

from moorage.core.health import Health, Verdict
from moorage.keystone.backend.controller import _keystone_changed
from moorage.keystone.backend.reconcile.lifecycle.health import checks_of

FAILING = Health(Verdict.FAILING, "Refused", "logins fail")


def failures(state):
    return [check.reason for check in checks_of(state, ()) if check.fails]


@pytest.mark.parametrize(
    ("domain", "reasons"), [({}, []), ({"enabled": False}, ["DomainDisabled"]), (None, ["DomainNotFound"])]
)
def test_domain(domain, reasons):
    assert failures(snapshot({"lookup": {"own": domain, "named": domain}})) == reasons


def test_domain_that_never_existed_is_no_failure():
    assert failures(snapshot({"lookup": {"own": None, "named": None}, "domainID": ""})) == []


def test_failing_keystone_fails_its_backends():
    assert failures(replace(snapshot({}), keystone_health=FAILING)) == ["KeystoneFailing"]


@pytest.mark.parametrize("reason", ["AdminLoginRefused", "AuthenticationFailed"])
def test_refused_administrator_leaves_the_backends_unknown(reason):
    state = replace(snapshot({}), keystone_health=replace(FAILING, reason=reason))

    assert failures(state) == []
    assert checks_of(state, ())[0].reason == "KeystoneNotAsked"


@pytest.mark.parametrize(("case", "reasons"), [({}, ["KeystoneFailing"]), ({"type": "OIDC"}, [])])
def test_disabled_password_login_fails_only_directories(case, reasons):
    health = replace(FAILING, reason="PasswordLoginDisabled")

    assert failures(replace(snapshot(case), keystone_health=health)) == reasons


def test_keystone_failure_and_recovery_enqueue():
    before = {"metadata": {"name": "keystone", "uid": "1", "generation": 1}, "spec": {}}
    after = before | {"status": {"health": FAILING.to_wire()}}

    assert _keystone_changed(before, after)
    assert _keystone_changed(after, before)
    assert not _keystone_changed(after, after)
