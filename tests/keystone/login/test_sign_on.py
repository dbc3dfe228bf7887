"""The steps that follow from a test login, and the reading of its page."""

import io
import json
from dataclasses import replace

import pytest
from tests.keystone.plan import clouds

from moorage.app.keystone.login_claims import pasted_claims
from moorage.core.errors import InputError
from moorage.keystone.login.facts import Access, Assignment, NoAnswer
from moorage.keystone.login.sign_on.decide import explain
from moorage.keystone.login.sign_on.facts import Account, Registration, SignOnFacts, UserState
from moorage.keystone.login.sign_on.report import to_text
from moorage.keystone.login.sign_on.simulation import try_login
from moorage.keystone.mapping.matching import unlimited_search
from moorage.keystone.types.backend import KIND
from moorage.openstack.identity.federation_models import MappingRules

BACKEND = KIND.parse(clouds.oidc())
FAILING = KIND.parse(clouds.oidc() | {"status": {"health": {"verdict": "Failing", "reason": "ProviderUnreachable"}}})
RULES = [
    {
        "remote": [{"type": "OIDC-name"}, {"type": "OIDC-org", "any_one_of": ["a"]}],
        "local": [{"user": {"name": "{0}"}}],
    },
    {"remote": [{"type": "OIDC-groups", "any_one_of": ["eng"]}], "local": [{"group": {"id": "eng"}}]},
]
ANN = {"name": "ann", "org": "a", "groups": "other"}
MEMBER = Account(UserState.ENABLED, "1", Access(("eng",), (Assignment("member", "project demo"),)))
PAGE = json.dumps({"help": "", "claims": ANN | {"address": "{}"}}, indent=2)


def facts(claims=ANN, account=MEMBER, **changes):
    mapping = MappingRules("live", RULES)
    simulation = try_login(BACKEND.spec, mapping, claims, unlimited_search)
    return replace(
        SignOnFacts("", "", BACKEND, False, Registration("1", mapping), claims, simulation, account), **changes
    )


@pytest.mark.parametrize(
    ("given", "status", "reason"),
    [
        ({}, "passed", None),
        ({"backend": FAILING}, "passed", None),
        ({"backend": FAILING, "simulation": None}, "failed", "BackendFailing"),
        ({"user": "Ann"}, "passed", None),
        ({"user": "bob"}, "unknown", "OtherUser"),
        ({"registration": None}, "failed", "IdentityProviderDisabled"),
        ({"registration": NoAnswer("down")}, "unknown", "KeystoneNotAsked"),
        ({"account": NoAnswer("down")}, "unknown", "KeystoneNotAsked"),
        ({"claims": ANN | {"iss": "https://other.test"}}, "failed", "OtherProvider"),
        ({"claims": ANN | {"name": None}}, "failed", "ClaimMissing"),
        ({"claims": ANN | {"name": None, "org": "b"}}, "failed", "NoRuleMatches"),
        ({"claims": ANN | {"groups": None}}, "passed", None),
        ({"claims": ANN | {"groups": None}, "account": Account(UserState.NEW)}, "failed", "ClaimMissing"),
        ({"account": Account(UserState.NEW)}, "failed", "NoGroup"),
        ({"account": Account(UserState.NEW, ignored_groups=("eng",))}, "failed", "NoRole"),
        ({"account": Account(UserState.DOMAIN_DISABLED)}, "failed", "DomainDisabled"),
        ({"account": replace(MEMBER, faults=("no such role",))}, "failed", "MappingFails"),
        ({"project": "demo"}, "failed", "ProjectNotFound"),
    ],
)
def test_cause(given, status, reason):
    explanation = explain(facts(**given))

    assert (explanation.status, explanation.cause and explanation.cause.reason) == (status, reason)


def test_clouds_own_apache_names_a_user_that_no_rule_does():
    assert facts({"groups": "eng", "REMOTE_USER": "1@idp"}).mapped_name == "1@idp"


def test_claims_cannot_control_the_terminal():
    found = facts(ANN | {"name": "a\x1b[2J\npassed", "\x9b": "\u202e"})

    lines = to_text(found, explain(found)).split("\n")

    assert all(map(str.isprintable, lines))
    assert sum(line.startswith("passed") for line in lines) == 5


@pytest.fixture
def paste(monkeypatch):
    def read(text):
        monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(text.encode())))
        return pasted_claims("https://cloud.test/")

    return read


@pytest.mark.parametrize("text", [PAGE, f"\n{PAGE}\nnot read", "\ufeff" + PAGE.replace("\n", "\r\n")])
def test_page_is_read_to_its_end(paste, text):
    assert paste(text) == ANN | {"address": "{}"}


@pytest.mark.parametrize("text", ["", "Not Found", '{"error": {"code": 404}}'])
def test_error_page_gives_no_claims(paste, text):
    assert paste(text).reason == "NoClaims"


@pytest.mark.parametrize("text", [PAGE[:-3], "{" * 2**21], ids=["cut off", "huge"])
def test_damaged_page_is_refused(paste, text):
    with pytest.raises(InputError):
        paste(text)


def test_group_overage_is_named():
    claims = ANN | {"groups": None, "_claim_names": '{"groups": "src1"}'}

    assert "group overage" in explain(facts(claims, Account(UserState.NEW))).cause.message


def test_bearer_token_is_not_asked_for_a_nonce():
    rules = [{"remote": [{"type": key}], "local": [{"user": {"name": "ann"}}]} for key in ("OIDC-groups", "OIDC-nonce")]
    simulation = try_login(BACKEND.spec, MappingRules("live", rules), {}, unlimited_search)

    assert (
        explain(facts(simulation=simulation, is_bearer=True)).cause.message
        == "the rules need groups, and no value arrived"
    )
