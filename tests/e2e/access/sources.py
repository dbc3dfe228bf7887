"""Working LDAP backends, with servers and people. In a manifest, `$variable` stands for an address or a reference."""

from contextlib import contextmanager

from tests.e2e.sign_on.cloud import PROJECT
from tests.real import corporate
from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, corp
from tests.real.ports import free_port
from tests.real.samba import samba


def declared_group(group, role):
    return f"""\
    - name: {group}
      roleAssignments:
        - role: {role}
          project: {{name: {PROJECT}, domainName: Default}}
"""


def backend_manifest(name, settings, **roles):
    groups = "".join(declared_group(group, role) for group, role in roles.items())
    return f"""\
apiVersion: keystone.openstack.c5c3.io/v1alpha1
kind: KeystoneIdentityBackend
metadata: {{name: {name}, namespace: openstack}}
spec:
  keystoneRef: $keystone
  domain: {{name: {name}}}
{settings}\
  groups:
{groups}"""


def _person(name, parent="ou=people", kind="staff", is_active="TRUE"):
    return (
        f"dn: uid={name},{parent},{CORP}\nobjectClass: inetOrgPerson\nuid: {name}\ncn: Full {name}\n"
        f"sn: Surname {name}\nemployeeType: {kind}\ndescription: {is_active}\nuserPassword: {corporate.PASSWORD}\n"
    )


def _unit(name, parent=CORP):
    return f"dn: ou={name},{parent}\nobjectClass: organizationalUnit\nou: {name}\n"


def _group(name, *members):
    """A member is a name in ou=people, or a name followed by its units."""
    paths = (member if "," in member else f"{member},ou=people" for member in members)
    listed = "".join(f"uniqueMember: uid={path},{CORP}\n" for path in paths)
    return f"dn: cn={name},ou=groups,{CORP}\nobjectClass: groupOfUniqueNames\ncn: {name}\n{listed}"


class Directory:
    name = "corp"

    def __init__(self, site, directory, url, user, password):
        self.site = site
        self.directory = directory
        self.variables = {"url": url, "url_typo": f"{url.partition(':')[0]}://127.0.0.1:{free_port()}"}
        self.secrets = {"bind": {"username": user, "password": password}}

    def log_in(self, person):
        user = {"name": person, "password": corporate.PASSWORD, "domain": {"name": self.name}}
        return self.site.authenticate("password", {"user": user}).headers.get("X-Subject-Token")


class OpenLDAP(Directory):
    roles = {
        "developer": "member", "auditor": "reader", "branch": "member", "contractor": "",
        "guest": None, "partner": None, "left": None,
    }  # fmt: skip
    """Each person's highest role, or None if they cannot log in."""
    ldif = "\n".join(
        [
            _unit("groups"),
            _unit("partners"),
            _unit("branch", f"ou=people,{CORP}"),
            _person("developer"),
            _person("auditor"),
            _person("branch", parent="ou=branch,ou=people"),
            _person("contractor", kind="contractor"),
            _person("guest", kind="guest"),
            _person("partner", parent="ou=partners"),
            _person("left", is_active="FALSE"),
            _group("developers", "developer", "branch,ou=branch,ou=people", "guest", "partner,ou=partners", "left"),
            _group("auditors", "auditor"),
        ]
    )
    manifest = backend_manifest(
        "corp",
        f"""\
  type: LDAP
  ldap:
    url: $url
    bindCredentialsSecretRef: {{name: bind}}
    suffix: {CORP}
    users:
      treeDN: ou=people,{CORP}
      filter: (|(employeeType=staff)(employeeType=contractor))
      objectClass: inetOrgPerson
      idAttribute: uid
      nameAttribute: uid
      mailAttribute: mail
    groups:
      treeDN: ou=groups,{CORP}
      filter: (|(cn=developers)(cn=auditors))
      objectClass: groupOfUniqueNames
      nameAttribute: cn
      memberAttribute: uniqueMember
  extraOptions:
    query_scope: sub
    user_enabled_attribute: description
""",
        developers="member",
        auditors="reader",
    )

    @classmethod
    @contextmanager
    def serve(cls, site):
        with corp(site.folder / "directory", users=0, more_ldif=cls.ldif) as directory:
            yield cls(site, directory, directory.url, CORP_READER, CORP_PASSWORD)


class Samba(Directory):
    roles = {"plain": "member", "branch": "member", "nested": "", "ungrouped": "", "visitor": None, "disabled": None}
    manifest = backend_manifest(
        "corp",
        """\
  type: LDAP
  ldap:
    url: $url
    bindCredentialsSecretRef: {name: bind}
    tls: {caBundleSecretRef: {name: ca}}
    suffix: DC=corp,DC=test
    users:
      treeDN: OU=People,DC=corp,DC=test
      filter: (!(employeeType=guest))
      objectClass: person
      idAttribute: sAMAccountName
      nameAttribute: sAMAccountName
    groups:
      treeDN: OU=Groups,DC=corp,DC=test
      objectClass: group
      nameAttribute: cn
  extraOptions:
    query_scope: sub
    user_enabled_attribute: userAccountControl
    user_enabled_mask: "2"
    user_enabled_default: "512"
    chase_referrals: "false"
""",
        cloud="member",
    )

    @classmethod
    @contextmanager
    def serve(cls, site):
        with samba(site.folder / "directory") as directory:
            directory.add_member("cloud", directory.add_user("visitor", employeeType="guest"))
            directory.add_group("auditors", directory.add_user("auditor", parent=directory.branch_dn))

            source = cls(site, directory, directory.tls_url, directory.bind_dn, directory.bind_password)
            source.secrets["ca"] = {"ca.crt": directory.authority.pem.decode()}
            yield source

    def log_in(self, person):
        """Samba itself refuses a disabled user's password, so that user's application credential decides."""
        if person != "disabled":
            return super().log_in(person)

        self.directory.enable(person)
        token = super().log_in(person)
        credential = token and self.site.create_credential(token)
        self.directory.disable(person)

        self.site.flush_cache()
        return token if credential and self.site.authenticate("application_credential", credential).ok else None


class NestedSamba(Samba):
    """Keystone's API does not accept this option."""

    roles = Samba.roles | {"nested": "member"}
    manifest = Samba.manifest.replace("  extraOptions:\n", '  extraOptions:\n    group_ad_nesting: "true"\n')
