"""A backend that sets no optional field survives lost lines, demotions and a prune. Real logins are the judge."""

import pytest
from tests.e2e.sign_on.cloud import PROJECT

from .providers import OIDC, SAML
from .removals import edited
from .sites import Operator, StateWithApache25, StateWithApache30, output_of, people_in
from .sources import backend_manifest

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

ROLES = {"operator": "manager", "developer": "member", "tester": "member", "guest": "", "blocked": None}
WITHOUT_TESTERS = {"[developer, tester]": "[developer]"}
LOST_LINES = {
    "anyOneOf": {"          anyOneOf: [operator]\n": ""},
    "notAnyOf": {"          notAnyOf: [blocked]\n": ""},
    "whitelist": {"          whitelist: [developers]\n": ""},
    "user.name": {'            name: "{1}"\n': ""},
}


def rules(domain, subject, name, groups):
    """Operators get their role through `projects`, and the others through a group."""
    return f"""\
  mappings:
    - remote:
        - type: {subject}
        - type: {name}
        - type: {groups}
          notAnyOf: [blocked]
      local:
        - user:
            id: "{{0}}"
            name: "{{1}}"
    - remote:
        - type: {groups}
          anyOneOf: [operator]
      local:
        - projects: [{{name: {PROJECT}, domain: {{name: Default}}, roles: [{{name: manager}}]}}]
    - remote:
        - type: {groups}
          anyOneOf: [developer, tester]
      local:
        - group: {{name: developers, domain: {{name: {domain}}}}}
    - remote:
        - type: {groups}
          whitelist: [developers]
        - {{type: {groups}, notAnyOf: [blocked]}}
      local:
        - {{groups: "{{0}}", domain: {{name: {domain}}}}}
"""


class PlainOIDC(OIDC):
    roles = ROLES
    further_groups = {"guest": ["auditors"]}
    mappings = rules("acme", "HTTP_OIDC_SUB", "HTTP_OIDC_PREFERRED_USERNAME", "HTTP_OIDC_GROUPS")
    manifest = backend_manifest("acme", OIDC.settings + mappings, developers="member", auditors="reader")


class PlainSAML(SAML):
    roles = ROLES
    further_groups = {"guest": ["auditors"]}
    mappings = rules("corp", "HTTP_MELLON_SUBJECT", "HTTP_MELLON_USERNAME", "HTTP_MELLON_GROUPS")
    manifest = backend_manifest("corp", SAML.settings + mappings, developers="member", auditors="reader")


def roles_of(site, person):
    scoped = site.authenticate("token", {"id": site.source.log_in(person)}, PROJECT).json().get("token", {})
    return {role["name"] for role in scoped.get("roles", ())}


def check_lost_lines(site, *lines):
    """Lose the lines in an edit that also demotes the testers."""
    site.write("new", edited(site.source.manifest, WITHOUT_TESTERS, *lines))
    try:
        held = site.apply("new")
        access = site.access()
    finally:
        site.restore()

    assert access <= site.working, output_of(held)
    assert people_in(site.working - access) == {"tester"}, output_of(held)
    assert held.returncode == 1, output_of(held)


def check_demotion(site):
    assert "manager" in roles_of(site, "operator")

    site.source.put("operator", ["guest"])
    try:
        site.flush_cache()
        assert roles_of(site, "operator") == set()
    finally:
        site.source.put("operator")


class Defaults:
    def test_lost_lines_admit_nobody_and_a_demotion_ends_the_role(self, site):
        check_lost_lines(site, *LOST_LINES.values())
        check_demotion(site)

    @pytest.mark.acceptance
    @pytest.mark.parametrize("line", LOST_LINES)
    def test_each_lost_line_is_held(self, site, line):
        check_lost_lines(site, LOST_LINES[line])

    @pytest.mark.acceptance
    def test_deletion_stops_a_credential_until_the_backend_returns(self, site):
        token = site.source.log_in("operator")
        credential = site.create_credential(token)
        assert site.authenticate("application_credential", credential).ok

        deleted = site.delete_backend("old")
        assert deleted.returncode == 0, output_of(deleted)
        site.flush_cache()
        assert not site.authenticate("application_credential", credential).ok
        assert not site.authenticate("token", {"id": token}, PROJECT).ok

        site.restore()
        site.flush_cache()
        assert site.authenticate("application_credential", credential).ok
        assert site.access() == site.working

    @pytest.mark.acceptance
    def test_stated_deletion_leaves_no_direct_role(self, site):
        user = site.authenticate("token", {"id": site.source.log_in("operator")}).json()["token"]["user"]["id"]

        def assignments():
            listed = site.request("GET", f"/role_assignments?user.id={user}", {"X-Auth-Token": site.admin_token()})
            return listed.json()["role_assignments"]

        assert assignments()
        site.write("new", site.source.manifest + "  onDelete: Delete\n")
        try:
            assert site.apply("new").returncode == site.delete_backend("new").returncode == 0
            assert assignments() == []
        finally:
            site.restore()


class TestState30WithOIDC(Defaults):
    site_class, source_class = StateWithApache30, PlainOIDC


@pytest.mark.acceptance
class TestState30WithSAML(Defaults):
    site_class, source_class = StateWithApache30, PlainSAML


@pytest.mark.acceptance
class TestOperatorWithOIDC(Defaults):
    site_class, source_class = Operator, PlainOIDC


@pytest.mark.acceptance
class TestOperatorWithSAML(Defaults):
    site_class, source_class = Operator, PlainSAML


@pytest.mark.acceptance
class TestState25WithOIDC:
    """This release has no mapping schema 3.0."""

    site_class, source_class = StateWithApache25, OIDC

    def test_projects_give_no_role_until_a_version_is_stated(self, site):
        rule = f"""\
    - remote: [{{type: HTTP_OIDC_GROUPS, anyOneOf: [guest]}}]
      local: [{{projects: [{{name: {PROJECT}, domain: {{name: Default}}, roles: [{{name: reader}}]}}]}}]
  groups:
"""
        manifest = edited(site.source.manifest, {"  groups:\n": rule})
        site.write("new", manifest)
        refused = site.apply("new")
        assert (refused.returncode, site.access()) == (1, site.working), output_of(refused)
        assert 'mappingSchemaVersion: "2.0"' in output_of(refused)

        site.write("new", manifest + '  mappingSchemaVersion: "2.0"\n')
        assert site.apply("new").returncode == 0
        assert roles_of(site, "guest") == {"reader"}
