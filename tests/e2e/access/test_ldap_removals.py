"""An edit that removes access from a directory's users takes effect, whatever else in it is held back."""

import pytest

from .removals import LOST_LINE, ROLE, WITHOUT_CONTRACTORS, Cause, Removal, Removals, edited, mistyped_project, together
from .sites import Operator, State25, State30
from .sources import CORP, OpenLDAP, Samba, declared_group

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]

SCOPE = "    query_scope: sub\n"

URL = Cause("mistyped-url", {"$url": "$url_typo"})
PASSWORD = Cause("wrong-password", secrets={"bind": {"password": "mistyped"}})
SECRET_NAME = Cause("mistyped-secret-name", {"{name: bind}": "{name: bindd}"})
DELETED_SECRET = Cause("deleted-secret", secrets={"bind": None})
CONNECTION_CAUSES = (URL, PASSWORD, SECRET_NAME, DELETED_SECRET)

WITHOUT_THE_RUNNING_PASSWORD = [
    (removal, cause.name) for removal in ("filter", "swap", "tree", "flag") for cause in (PASSWORD, DELETED_SECRET)
]
"""Keystone's API never shows the stored password, so Moorage has none to test the settings in effect with."""


class WideOpenLDAP(OpenLDAP):
    """It searches the whole directory, and ignores the disabled flag."""

    flag = "    user_enabled_attribute: description\n"
    roles = OpenLDAP.roles | {"partner": "member", "left": "member"}
    manifest = edited(OpenLDAP.manifest, {f"treeDN: ou=people,{CORP}": f"treeDN: {CORP}", flag: ""})

    swap = Removal("swap", {"=contractor": "=guest"}, ("contractor",), newcomers=("guest",))
    tree = Removal("tree", {f"treeDN: {CORP}": f"treeDN: ou=people,{CORP}"}, ("partner",))
    disabled = Removal("flag", {SCOPE: SCOPE + flag}, ("left",), undo_is_held=True)

    causes = (
        LOST_LINE,
        Cause("new-ids", {"idAttribute: uid": "idAttribute: cn"}),
        Cause("hidden-group", {"(cn=developers)": "(cn=developerss)"}),
        mistyped_project("developers", "member"),
        *CONNECTION_CAUSES,
    )


class WideSamba(Samba):
    """It ignores the disabled flag, and has a second declared group."""

    flag = Samba.manifest[
        Samba.manifest.index("    user_enabled_attribute") : Samba.manifest.index("    chase_referrals")
    ]
    roles = Samba.roles | {"disabled": "member", "auditor": "reader"}
    manifest = edited(Samba.manifest, {flag: ""}) + declared_group("auditors", "reader")

    filter = Removal("filter", {"(!(employeeType=guest))": "(&(!(employeeType=guest))(!(cn=plain)))"}, ("plain",))
    swap = Removal("swap", {"employeeType=guest": "cn=plain"}, ("plain",), newcomers=("visitor",))
    tree = Removal("tree", {"OU=People": "OU=Köln,OU=People"}, ("plain", "nested", "ungrouped", "disabled"))
    disabled = Removal("flag", {SCOPE: SCOPE + flag}, ("disabled",), undo_is_held=True)

    causes = (
        Cause("lost-line", {"      nameAttribute: sAMAccountName\n": ""}),
        Cause("new-ids", {"idAttribute: sAMAccountName": "idAttribute: cn"}),
        Cause("hidden-group", {"objectClass: group\n": "objectClass: group\n      filter: (!(cn=cloud))\n"}),
        mistyped_project("cloud", "member"),
        *CONNECTION_CAUSES,
    )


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
