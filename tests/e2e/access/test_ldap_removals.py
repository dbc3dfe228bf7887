"""An edit that removes access from a directory's users takes effect, whatever else in it is held back."""

import pytest

from .removals import ROLE, WITHOUT_CONTRACTORS, Removals, together
from .sites import Operator, State25, State30
from .wide_directories import DELETED_SECRET, PASSWORD, WideOpenLDAP, WideSamba

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]

WITHOUT_THE_RUNNING_PASSWORD = [
    (removal, cause.name) for removal in ("filter", "swap", "tree", "flag") for cause in (PASSWORD, DELETED_SECRET)
]
"""Keystone's API never shows the stored password, so Moorage has none to test the settings in effect with."""


class TestOperatorWithOpenLDAP(Removals):
    site_class, source_class = Operator, WideOpenLDAP
    removals = (together(WideOpenLDAP.swap, WideOpenLDAP.tree, WideOpenLDAP.disabled, ROLE),)
    causes = WideOpenLDAP.causes


class TestState30WithOpenLDAP(Removals):
    site_class, source_class = State30, WideOpenLDAP
    removals = (WITHOUT_CONTRACTORS, WideOpenLDAP.swap, WideOpenLDAP.tree, WideOpenLDAP.disabled, ROLE)
    causes = WideOpenLDAP.causes
    must_wait = WITHOUT_THE_RUNNING_PASSWORD


class TestState25WithSamba(Removals):
    site_class, source_class = State25, WideSamba
    removals = (WideSamba.filter, WideSamba.swap, WideSamba.tree, WideSamba.disabled, ROLE)
    causes = WideSamba.causes
    must_wait = WITHOUT_THE_RUNNING_PASSWORD
