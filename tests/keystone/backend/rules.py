"""Build mapping rules, and OIDC backends that have them."""

from tests.keystone.external.federated import oidc

from moorage.keystone.delivery.records.accepted import record
from moorage.keystone.types.backend import KIND, Status

OTHER = "https://other.example.org"
SUB = {"type": "sub"}
MAIL = {"type": "mail"}
USER = {"user": {"id": "{0}", "name": "{0}"}}


def among(*values, claim="groups", **more):
    return {"type": claim, "anyOneOf": list(values), **more}


def outside(*values, claim="groups", **more):
    return {"type": claim, "notAnyOf": list(values), **more}


def rule(local, *remote):
    return {"remote": list(remote), "local": local if isinstance(local, list) else [local]}


def member(name):
    return {"group": {"name": name, "domain": {"name": "acme"}}}


def team(name, *values):
    return rule(member(name), among(*(values or [name])))


def project(name, role="member"):
    return {"projects": [{"name": name, "roles": [{"name": role}]}]}


def backend(rules, groups=None, **settings):
    manifest = oidc(**settings)
    manifest["spec"] |= {"mappings": rules, "groups": groups}
    return KIND.parse(manifest)


def held(accepted, declared):
    return declared.model_copy(update={"status": Status(accepted=record(accepted))})


ANYONE = rule(USER, SUB)
BY_MAIL = rule(USER, MAIL)
STAFF = team("staff")
EXT = team("ext")
NEW = team("new")
CLAIMED = {"groups": "{0}", "domain": {"name": "acme"}}
NO_LEAVER = outside("leaver", claim="sub")
