"""A slip in one line of a working backend is refused, held, harmless or warned about. Real logins are the judge."""

import json

import pytest

from .providers import OIDC
from .removals import LOST_LINE, WITHOUT_CONTRACTORS, check_pair
from .sites import Operator, State25, State30, output_of, people_in
from .slips import slips
from .sources import NestedSamba, OpenLDAP, Samba

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

RESTRICTIONS = {
    "ldap.users.filter": "more users may get access",
    "extraOptions.user_enabled_attribute": "disabled users may get access",
    "mappings.remote.notAnyOf": "gives its access to more users",
    "mappings.remote.anyOneOf": "gives its access to more users",
}
"""The lines that keep somebody out, and how a warning names the gain if one is lost."""


def pytest_generate_tests(metafunc):
    if "slip" not in metafunc.fixturenames:
        return

    cases = []
    for slip in slips(metafunc.cls.source_class.manifest):
        is_in_ci = (slip.path, slip.kind) in metafunc.cls.in_ci
        cases.append(pytest.param(slip, id=str(slip), marks=() if is_in_ci else pytest.mark.acceptance))

    metafunc.parametrize("slip", cases)


@pytest.fixture(scope="class")
def usual_findings(site):
    return findings(site, "old")


def findings(site, folder):
    """Return None if lint refuses the manifests."""
    done = site.run(f"lint --old old {folder} -o json")
    return None if done.returncode else {item["message"] for item in json.loads(done.stdout)["findings"]}


class Slips:
    in_ci = ()

    def test_slip_changes_no_access_without_a_warning(self, site, usual_findings, slip, record_property):
        site.write("new", slip.manifest)
        warnings = findings(site, "new")
        if warnings is None:
            assert site.apply("new").returncode != 0
            record_property("result", "refused")
            return

        if slip.kind == "omitted" and slip.path in RESTRICTIONS:
            assert any(RESTRICTIONS[slip.path] in warning for warning in warnings), warnings

        try:
            # A wait outlasts a missing project, which may still be created. Roles need no rollout.
            applied = site.apply("new", timeout="30s" if slip.path.startswith("groups") else "5m")
            access = site.access()
        finally:
            site.restore()

        if access == site.working:
            record_property("result", "held" if applied.returncode else "harmless")
            return

        output = output_of(applied)
        assert site.access() == site.working, "the revert does not restore the access"
        assert warnings - usual_findings, f"no warning, although this changes: {access ^ site.working}\n{output}"
        record_property("result", "warned")

        if slip.kind == "omitted" and slip.path.startswith("mappings"):
            assert access <= site.working, f"a lost line has given {access - site.working}\n{output}"

        if not slip.path.startswith(("ldap", "extraOptions")):
            return

        if gainers := people_in(access) - people_in(site.working):
            assert slip.kind == "value", f"a lost line has let {gainers} in\n{output}"
            assert f"AccessWidened: {len(gainers)} of " in output

        if losers := people_in(site.working - access):
            assert slip.kind == "value", f"a lost line has cost {losers} their access\n{output}"
            assert slip.path != "ldap.groups.filter", f"a declared group is no longer found\n{output}"
            assert f"AccessReduced: {len(losers)} of " in output


class TestOperatorWithOpenLDAP(Slips):
    site_class, source_class = Operator, OpenLDAP
    in_ci = (
        ("ldap.users.filter", "omitted"),
        ("extraOptions.user_enabled_attribute", "omitted"),
    )

    @pytest.mark.acceptance
    def test_filter_does_not_wait_for_a_lost_line(self, site):
        check_pair(site, WITHOUT_CONTRACTORS, LOST_LINE)


class TestOperatorWithSamba(Slips):
    site_class, source_class = Operator, NestedSamba


class TestOperatorWithOIDC(Slips):
    site_class, source_class = Operator, OIDC


class TestState30WithOpenLDAP(Slips):
    site_class, source_class = State30, OpenLDAP


class TestState25WithSamba(Slips):
    site_class, source_class = State25, Samba
