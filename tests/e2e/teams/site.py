"""A folder of manifests for an existing Keystone with a real directory, applied with a state file."""

import json
from contextlib import contextmanager
from dataclasses import dataclass

import yaml
from demos.cloud_in_use import CloudCommands
from tests.real.cloud_in_use import GROUP, GROUP_LDIF
from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, corp
from tests.real.existing_cloud import CLOUD, existing_cloud

from moorage.keystone.types.project import KIND

REFERENCE = {"kind": "ExternalKeystone", "name": "cloud"}
OPTIONS = f"-f manifests --os-cloud {CLOUD} --state state.json --prune"
OTHER_GROUP = "students"
_OTHER_GROUP_LDIF = f"""\
dn: cn={OTHER_GROUP},ou=groups,{CORP}
objectClass: groupOfNames
cn: {OTHER_GROUP}
member: uid=u1,ou=people,{CORP}
"""


def entry(*roles):
    return {"backendRef": {"name": "corp"}, "name": GROUP, "roles": list(roles)}


def manifest(kind, name, **fields):
    version = "v1" if kind == "Secret" else KIND.resource.api_version
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": "openstack"}, **fields}


@dataclass
class Site(CloudCommands):
    """The directory's user u0 is the only member of GROUP, and u1 that of OTHER_GROUP."""

    def write(self, file, *documents):
        (self.folder / "manifests" / file).write_text(yaml.safe_dump_all(documents))

    def declare(self, name, /, **spec):
        spec = {"keystoneRef": REFERENCE, "domainName": "corp", "groups": [entry("member")]} | spec
        self.write(f"project-{name}.yaml", manifest(KIND.kind, name, spec=spec))

    def keystone_manifest(self):
        return next(yaml.safe_load_all((self.folder / "manifests/cloud.yaml").read_text()))

    def allow_roles(self, *roles):
        keystone, *others = yaml.safe_load_all((self.folder / "manifests/cloud.yaml").read_text())
        keystone["spec"]["projects"] = {"allowedRoles": list(roles)}
        self.write("cloud.yaml", keystone, *others)

    def remove(self, name):
        (self.folder / "manifests" / f"project-{name}.yaml").unlink()

    def apply(self, status=0):
        output = self.show(f"apply {OPTIONS} --yes", status=status)
        assert "did not show" not in output
        return output

    def check_plan_is_empty(self):
        self.show(f"plan {OPTIONS}")

    def obstacles(self):
        """The reason and the message of each blocked project, by the name of its resource."""
        report = json.loads(self.moorage(f"plan {OPTIONS} -o json", status=1))
        return {item["project"].partition("/")[2]: (item["reason"], item["message"]) for item in report["blocked"]}

    def import_projects(self):
        """Return the spec of each new file by the name of its resource."""
        before = set(self.folder.glob("manifests/*"))
        self.show(f"keystone import-projects --os-cloud {CLOUD} --out manifests")
        written = [yaml.safe_load(file.read_text()) for file in set(self.folder.glob("manifests/*")) - before]
        return {item["metadata"]["name"]: item["spec"] for item in written}

    def attach_by_hand(self):
        """Store the directory's settings as the cloud's owner did, empty the folder, and return the domain's ID."""
        declared = self.folder / "manifests/cloud.yaml"
        *_, backend = yaml.safe_load_all(declared.read_text())
        declared.unlink()

        password = CORP_PASSWORD.replace("$", "$$")  # Keystone substitutes variables
        ldap = {"url": backend["spec"]["ldap"]["url"], "user": CORP_READER, "password": password, "suffix": CORP}
        ldap |= {"user_tree_dn": f"ou=people,{CORP}", "user_id_attribute": "uid", "user_name_attribute": "uid"}
        ldap |= {"group_tree_dn": f"ou=groups,{CORP}", "group_name_attribute": "cn"}

        domain = self.create("domain", name="corp")
        self.cloud.admin("PUT", f"/domains/{domain}/config", {"config": {"identity": {"driver": "ldap"}, "ldap": ldap}})
        return domain

    def find(self, kind, name, **query):
        filters = "".join(f"&{field}={value}" for field, value in query.items())
        return next(iter(self.cloud.admin("GET", f"/{kind}s?name={name}{filters}")[f"{kind}s"]), None)

    def create(self, kind, **fields):
        return self.cloud.admin("POST", f"/{kind}s", {kind: fields})[kind]["id"]

    def member_login(self, project):
        return self.cloud.login("u0", "u0-password", "corp", {"project": {"name": project, "domain": {"name": "corp"}}})

    def member_roles(self, project):
        login = self.member_login(project)
        return set() if login.status == 401 else {role["name"] for role in login.body["token"]["roles"]}


@contextmanager
def site(folder, release=30, more_ldif=""):
    """The folder declares the ExternalKeystone and the backend. Nothing is applied yet."""
    with (
        corp(folder / "directory", more_ldif=f"{GROUP_LDIF}\n{_OTHER_GROUP_LDIF}\n{more_ldif}") as directory,
        existing_cloud(folder / "cloud", release=release, domain_configurations_from_database=True) as cloud,
    ):
        credential = {"passwordSecretRef": {"name": "unused"}}
        keystone = {"authURL": cloud.url, "domainConfig": "API", "adminCredential": credential}
        ldap = {
            "url": directory.url,
            "bindCredentialsSecretRef": {"name": "bind"},
            "suffix": CORP,
            "users": {"treeDN": f"ou=people,{CORP}", "idAttribute": "uid", "nameAttribute": "uid"},
            "groups": {"treeDN": f"ou=groups,{CORP}", "nameAttribute": "cn"},
        }
        backend = {"keystoneRef": REFERENCE, "domain": {"name": "corp"}, "type": "LDAP", "ldap": ldap}

        (folder / "manifests").mkdir()
        found = Site(folder, cloud)
        found.write(
            "cloud.yaml",
            manifest("ExternalKeystone", "cloud", spec=keystone),
            manifest("Secret", "bind", stringData={"username": CORP_READER, "password": CORP_PASSWORD}),
            manifest("KeystoneIdentityBackend", "corp", spec=backend),
        )
        yield found
