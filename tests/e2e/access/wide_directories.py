"""LDAP backends that admit more people than they should, with each way to remove them and each cause of a hold."""

from .removals import LOST_LINE, Cause, Removal, edited, mistyped_project
from .sources import CORP, OpenLDAP, Samba, declared_group

SCOPE = "    query_scope: sub\n"

URL = Cause("mistyped-url", {"$url": "$url_typo"})
PASSWORD = Cause("wrong-password", secrets={"bind": {"password": "mistyped"}})
SECRET_NAME = Cause("mistyped-secret-name", {"{name: bind}": "{name: bindd}"})
DELETED_SECRET = Cause("deleted-secret", secrets={"bind": None})
CONNECTION_CAUSES = (URL, PASSWORD, SECRET_NAME, DELETED_SECRET)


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
    """Its options count every user as enabled, and it has a second declared group."""

    flag = Samba.manifest[
        Samba.manifest.index("    user_enabled_attribute") : Samba.manifest.index("    chase_referrals")
    ]
    no_flag = '    user_enabled_invert: "true"\n    user_enabled_default: "false"\n'
    roles = Samba.roles | {"disabled": "member", "auditor": "reader"}
    manifest = edited(Samba.manifest, {flag: no_flag}) + declared_group("auditors", "reader")

    filter = Removal("filter", {"(!(employeeType=guest))": "(&(!(employeeType=guest))(!(cn=plain)))"}, ("plain",))
    swap = Removal("swap", {"employeeType=guest": "cn=plain"}, ("plain",), newcomers=("visitor",))
    tree = Removal("tree", {"OU=People": "OU=Köln,OU=People"}, ("plain", "nested", "ungrouped", "disabled"))
    disabled = Removal("flag", {no_flag: flag}, ("disabled",), undo_is_held=True)

    causes = (
        Cause("lost-line", {"      nameAttribute: sAMAccountName\n": ""}),
        Cause("new-ids", {"idAttribute: sAMAccountName": "idAttribute: cn"}),
        Cause("hidden-group", {"objectClass: group\n": "objectClass: group\n      filter: (!(cn=cloud))\n"}),
        mistyped_project("cloud", "member"),
        *CONNECTION_CAUSES,
    )
