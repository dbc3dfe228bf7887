"""Reverting an edit that let the wrong people in removes their access, although the revert omits a line."""

import pytest

from .removals import edited
from .sites import Operator, State30, output_of, people_in
from .sources import OpenLDAP

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]


class OneLevel(OpenLDAP):
    """It does not find the user in a unit below its tree."""

    roles = OpenLDAP.roles | {"branch": None}
    manifest = edited(OpenLDAP.manifest, {"    query_scope: sub\n": ""})


class Reverts:
    source_class = OneLevel

    def test_revert_of_a_widening_rolls_out(self, site):
        site.write("new", OpenLDAP.manifest)
        widened = site.apply("new")
        assert "AccessWidened: 1 of " in output_of(widened)
        assert people_in(site.access() - site.working) == {"branch"}

        reverted = site.apply("old")

        assert reverted.returncode == 0, output_of(reverted)
        assert "AccessReduced: 1 of " in output_of(reverted)
        assert site.access() == site.working


class TestOperator(Reverts):
    site_class = Operator


class TestState30(Reverts):
    site_class = State30
