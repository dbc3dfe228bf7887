"""Compare the accepted option values with Keystone's own LDAP driver."""

from collections.abc import Iterator

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from tests.real.ruleprocessor import RuleProcessor, rule_processor

from moorage.keystone.backend_settings.ldap.options import KNOWN, WRITABLE, unreadable
from moorage.keystone.backend_settings.ldap.syntax import is_dn
from moorage.render.ini import render_ini

pytestmark = pytest.mark.e2e

VALUES = (
    "", " ", "x", "abc", "0", "1", "-1", "-2", "+5", " 7 ", "1_0", "1__0", "٣", "1.5", "1e3", "nan", "-inf", "0x10", "9" * 5000, "true", "True", "YES", "on",
    "Off", "no ", "t", "y", "none", "None", "null", "yeſ", "$x", "'1'", '"1"', "one", "ONE", "sub", "base", "never", "always", "default", "demand",
    "Demand", "hard", "allow", "a,b", "a:b,c:d", "cn=x,dc=y", "cn=ä", "ä", "%s", "#1", "1 # one", "[x]", "1,2",
)  # fmt: skip
"""Valid and invalid spellings of option values."""


@pytest.fixture(scope="module")
def keystone() -> Iterator[RuleProcessor]:
    """Keystone's LDAP driver, which makes no connection here."""
    with rule_processor() as found:
        yield found


def file(name: str, value: str) -> str:
    """A domain file with one option, plus the option without which Keystone would ignore it."""
    beside = {"user_enabled_emulation_use_group_config": "true"} if name == "group_members_are_ids" else {}
    return render_ini({"identity": {"driver": "ldap"}, "ldap": {"suffix": "dc=corp", **beside, name: value}})


@pytest.mark.parametrize("name", sorted({*KNOWN, *WRITABLE}))
def test_accepted_option_values_match_keystone(keystone: RuleProcessor, name: str) -> None:
    """Accepting more would cause an outage. Accepting less would detach a working directory."""
    faults = keystone.load_faults([file(name, value) for value in VALUES])
    ours = [not any(unreadable({name: value})) for value in VALUES]
    assert dict(zip(VALUES, ours, strict=True)) == dict(zip(VALUES, (not fault for fault in faults), strict=True)), (
        faults
    )


DNS = st.lists(
    st.sampled_from((*"cn=a,;+\\\"# <>.1-ä'", "cn=", ",dc=", "\\2C", "\\C3\\A4", "\\FF", "#04", '"a,b"', "1.2")), max_size=12
).map("".join)  # fmt: skip


@settings(max_examples=100)
@given(DNS)
def test_dn_validation_matches_the_ldap_library(keystone: RuleProcessor, value: str) -> None:
    """Keystone parses `user_enabled_emulation_dn` when it loads the domain."""
    (fault,) = keystone.load_faults([file("user_enabled_emulation_dn", value)])
    assert (is_dn(value) or not value) == (fault is None), fault


def test_keystone_ignores_an_unknown_option(keystone: RuleProcessor) -> None:
    """This is why admission only warns."""
    assert keystone.load_faults([file("frobnicate", "\u2603")]) == [None]
