"""Which fields of a held edit count as a removal of access that waits."""

import pytest
from tests.keystone.plan import clouds

from moorage.apiserver.patch import merge_patch
from moorage.app.resources.status import state_of
from moorage.keystone.backend.rollout.remaining_access import applied_removals, remaining_access, waiting_removals
from moorage.keystone.delivery.records.accepted import record
from moorage.keystone.types.backend import KIND

PEOPLE = f"ou=people,{clouds.SUFFIX}"
NARROWER = f"(&{clouds.STAFF}(!(uid=leaver)))"
FILTER = "spec.ldap.users.filter"
TREE = "spec.ldap.users.treeDN"


def users(**fields):
    return {"ldap": {"users": fields}}


def rules(*groups, claim="OIDC-sub"):
    remote = [{"type": claim}, {"type": "OIDC-groups", "anyOneOf": list(groups)}]
    return {"mappings": [{"remote": remote, "local": [{"user": {"name": "{0}"}}]}]}


DIRECTORY = merge_patch(
    clouds.with_roles(staff="member"), {"spec": users(treeDN=PEOPLE) | {"extraOptions": {"query_scope": "sub"}}}
)
BEARER = {"oauth2JWT": {"enabled": True, "audiences": ["cli", "ci"]}}
OIDC = merge_patch(clouds.oidc(), {"spec": rules("staff", "ext") | {"oidc": BEARER}})
METADATA = {"idpEntityID": "urn:idp", "idpMetadata": {"secretRef": {"name": "metadata"}}}
SAML = merge_patch(OIDC, {"spec": {"type": "SAML", "oidc": None, "saml": METADATA}})


def hold(cause):
    return {"cause": cause, "message": "why"}


def held(backend, edit, cause="UnusableSettings", **status):
    accepted = record(KIND.parse(backend)).model_dump(by_alias=True)
    return merge_patch(backend, {"spec": edit, "status": {"accepted": accepted, "heldChange": hold(cause)} | status})


@pytest.mark.parametrize(
    ("backend", "edit", "fields"),
    [
        (DIRECTORY, users(filter=NARROWER), [FILTER]),
        (DIRECTORY, users(filter="(ou=other)", nameAttribute=None), [FILTER]),
        (DIRECTORY, users(filter=f"(|{clouds.STAFF}(ou=guests))"), []),
        (DIRECTORY, users(treeDN=f"ou=staff,{PEOPLE}"), [TREE]),
        (DIRECTORY, users(treeDN=f"ou=staff,{clouds.SUFFIX}"), [TREE]),
        (DIRECTORY, users(treeDN=clouds.SUFFIX), []),
        (DIRECTORY, users(nameAttribute="mail"), []),
        (DIRECTORY, {"ldap": {"url": "ldap://127.0.0.1:2"}}, []),
        (DIRECTORY, {"ldap": {"groups": {"filter": "(cn=a*)"}}}, ["spec.ldap.groups.filter"]),
        (DIRECTORY, {"ldap": {"groups": None}, "groups": None}, []),
        (DIRECTORY, {"extraOptions": None}, []),
        (DIRECTORY, {"extraOptions": None} | users(filter=NARROWER), [FILTER]),
        (DIRECTORY, {"extraOptions": {"query_scope": "one"}}, ["spec.extraOptions[query_scope]"]),
        (DIRECTORY, {"extraOptions": {"user_enabled_mask": "2"}}, ["spec.extraOptions[user_enabled_mask]"]),
        (DIRECTORY, {"groups": []}, []),
        (OIDC, {"oidc": {"issuer": "https://127.0.0.1:2", "clientID": "typo"}}, []),
        (OIDC, {"oidc": {"oauth2JWT": {"audiences": ["cli"]}}}, ["spec.oidc.oauth2JWT.audiences"]),
        (OIDC, {"oidc": {"oauth2JWT": {"audiences": ["cli", "ci", "new"]}}}, []),
        (OIDC, rules("staff", "new"), ["spec.mappings"]),
        (OIDC, rules("staff", "ext", "new"), []),
        (OIDC, rules("staff", "ext", claim="OIDC-email"), []),
        (OIDC, rules("staff", claim="OIDC-email"), ["spec.mappings"]),
        (OIDC, {"groups": []}, ["spec.groups"]),
        (SAML, {"saml": {"idpEntityID": "urn:typo"}}, []),
        (SAML, {"saml": {"sessionSeconds": 60}}, ["spec.saml.sessionSeconds"]),
        (SAML, rules("staff") | {"groups": []}, ["spec.mappings", "spec.groups"]),
    ],
)
def test_stated_removals(backend, edit, fields):
    assert waiting_removals(KIND.parse(held(backend, edit))) == fields


@pytest.mark.parametrize(
    ("tree", "reason", "fields"),
    [
        (f"ou=peple,{clouds.SUFFIX}", "BaseDNNotFound", []),
        (f"ou=staf,{PEOPLE}", "BaseDNNotFound", [TREE]),
        (f"ou=staff,{clouds.SUFFIX}", "BindFailed", [TREE]),
    ],
)
def test_missing_tree_is_a_removal_only_below_the_one_in_effect(tree, reason, fields):
    rejection = {"revision": "1", "reason": reason, "message": "why", "impact": 3}

    assert waiting_removals(KIND.parse(held(DIRECTORY, users(treeDN=tree), directoryRejection=rejection))) == fields


@pytest.mark.parametrize(
    "change",
    [
        {"status": {"heldChange": None}},
        {"status": {"accepted": None}},
        {"metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}},
    ],
)
def test_only_a_held_edit_of_a_served_backend_waits(change):
    backend = KIND.parse(merge_patch(held(DIRECTORY, users(filter=NARROWER)), change))

    assert waiting_removals(backend) == []
    assert remaining_access(backend) == ""


@pytest.mark.parametrize(
    ("backend", "words"),
    [
        (held(DIRECTORY, users(filter=NARROWER)), ("openstack/corp", FILTER, "other changes", "from spec.groups")),
        (held(DIRECTORY, users(filter=NARROWER), projects={"optics": {"revision": "1"}}), ("KeystoneProject",)),
        (held(DIRECTORY, users(filter=NARROWER, idAttribute="cn")), (FILTER, "tested and rolled out")),
        (held(DIRECTORY, {}, "SuspectedTypo"), ("in spec.groups", "the new entry")),
        (held(OIDC, rules("staff"), "MappingRejected"), ("the new entry",)),
        (
            held(OIDC, rules("staff"), heldChange=hold("A") | {"objections": [hold("A"), hold("SuspectedTypo")]}),
            ("spec.mappings, spec.groups", "other changes", "offboard USER --domain acme`"),
        ),
    ],
)
def test_line_names_the_fields_and_the_way_out(backend, words):
    line = state_of(backend).to_wire()["remainingAccess"]

    assert all(word in line for word in ("access remains", *words)), line


@pytest.mark.parametrize("edit", [{}, {"type": "Unknown"}, {"ldap": None}])
def test_status_without_a_readable_removal_has_no_line(edit):
    assert "remainingAccess" not in state_of(held(DIRECTORY, edit)).to_wire()


TYPO = {"ldap": {"url": "ldap://127.0.0.1:2"}}
REPLACED = {"replacedSearch": {"digest": "earlier", "until": "2000-01-01T00:00:00Z"}}


def after_a_removal(edit):
    return merge_patch(held(DIRECTORY, edit), {"status": {"accepted": REPLACED}})


def test_advice_starts_with_the_fields_that_still_wait():
    backend = after_a_removal(TYPO | {"extraOptions": {"page_size": "5"}, "groups": []})

    assert state_of(backend).advice()[0].endswith("in effect: spec.ldap.url, spec.extraOptions")


NOT_APPLIED = {
    "new backend": DIRECTORY,
    "same search": held(DIRECTORY, TYPO),
    "held Secret": after_a_removal({}),
    "waiting removal": after_a_removal(merge_patch(TYPO, users(filter=NARROWER))),
    "other schema": merge_patch(after_a_removal(TYPO), {"status": {"accepted": {"settings": {"ldap": 1}}}}),
}


@pytest.mark.parametrize("name", NOT_APPLIED)
def test_nothing_else_is_called_applied(name):
    assert applied_removals(KIND.parse(NOT_APPLIED[name])) == ""
