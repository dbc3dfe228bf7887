"""`roleOwnership: All` on a hand-run Keystone that has `list_limit` set. Logins judge each step."""

import socket
import subprocess
from dataclasses import dataclass
from urllib.parse import urlencode

import pytest
import yaml
from demos.cloud_in_use import CloudCommands
from tests.real.cloud_in_use import GROUP, SCOPE, CloudInUse, cloud_in_use
from tests.real.directory import CORP
from tests.real.existing_cloud import ADMIN_PROJECT, CLOUD

from moorage.core.reclaim import RECLAIM
from moorage.keystone.types.backend import ADOPT

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

OPTIONS = f"-f manifests --os-cloud {CLOUD} --state state.json --out files"
LIST_LIMIT = 6
PROJECTS = [f"p{number}" for number in range(LIST_LIMIT + 2)]
GROUPS = {"corp": GROUP, "acme": "staff"}
SYSTEM = {"system": {"all": True}}


def project(name, domain="Default"):
    return {"project": {"name": name, "domain": {"name": domain}}}


def id_of(cloud, kind, **query):
    (found,) = cloud.admin("GET", f"/{kind}s?{urlencode(query)}")[f"{kind}s"]
    return found["id"]


def create(cloud, kind, **fields):
    return cloud.admin("POST", f"/{kind}s", {kind: fields})[kind]["id"]


def assignment_paths(cloud):
    listed = cloud.admin("GET", "/role_assignments")["role_assignments"]
    return {item["links"]["assignment"].partition("/v3")[2] for item in listed}


def expire_cache(cloud):
    with socket.create_connection(("127.0.0.1", cloud.memcached_port)) as connection:
        connection.sendall(b"flush_all\r\n")
        assert connection.recv(16) == b"OK\r\n"


@dataclass
class Site(CloudCommands):
    in_use: CloudInUse

    def grant(self, scope, role="member", domain="corp", *, inherited=False, **role_query):
        """Give a domain's group a role by hand, and return the assignment's path. `scope` is KIND/NAME or system."""
        kind, _, name = scope.partition("/")
        target = f"{kind}s/{id_of(self.cloud, kind, name=name)}" if name else kind
        group = id_of(self.cloud, "group", name=GROUPS[domain], domain_id=id_of(self.cloud, "domain", name=domain))

        path = f"/{target}/groups/{group}/roles/{id_of(self.cloud, 'role', name=role, **role_query)}"
        if inherited:
            path = f"/OS-INHERIT{path}/inherited_to_projects"
        self.cloud.admin("PUT", path)
        return path

    def roles(self, scope, domain="corp"):
        """Return the roles in a new token of a member of the domain's group."""
        if domain == "acme":
            return self.cloud.roles_in(scope, self.in_use.federated_login("alice"))
        return self.cloud.roles_in(scope, self.cloud.login("u0", "u0-password", "corp"))

    def use_credential(self, **auth):
        clouds = {CLOUD: {"auth": {"auth_url": self.cloud.url, **auth}}}
        self.cloud.clouds_yaml.write_text(yaml.safe_dump({"clouds": clouds}))

    def write_manifests(self, folder, status=0):
        options = f"--os-cloud {CLOUD} --keystone cloud --current {self.cloud.etc} --current {self.cloud.apache}"
        command = f"keystone audit {options} --out {folder} --fail-on never"
        return self.moorage(command, status=status, stderr=subprocess.STDOUT)

    def import_backends(self, *domains):
        self.write_manifests("manifests")
        (self.folder / "manifests/cloud.secrets.yaml").unlink()
        self.edit("acme.yaml", {"metadata": {"annotations": {ADOPT: "true"}}})

        for unwanted in GROUPS.keys() - domains:
            for file in self.folder.glob(f"manifests/{unwanted}.*"):
                file.unlink()

    def declare(self, domain="corp", **spec):
        self.edit(f"{domain}.yaml", {"spec": spec})

    def apply(self, status=0):
        return self.show(f"apply {OPTIONS} --yes", status=status)


@pytest.fixture(scope="module", params=[30, pytest.param(25, marks=pytest.mark.acceptance)])
def release(request):
    return request.param


@pytest.fixture(scope="module")
def in_use(release, tmp_path_factory):
    folder = tmp_path_factory.mktemp("roles")
    with cloud_in_use(folder, release=release, kolla=True, list_limit=LIST_LIMIT) as running:
        cloud = running.cloud
        projects = [create(cloud, "project", name=name, domain_id="default") for name in PROJECTS]
        create(cloud, "project", name="child", parent_id=projects[1])
        create(cloud, "project", name="tenant", domain_id=create(cloud, "domain", name="tenants"))
        assert len(cloud.admin("GET", "/projects")["projects"]) == LIST_LIMIT

        operator = create(cloud, "role", name="operator", domain_id="default")
        cloud.admin("PUT", f"/roles/{operator}/implies/{id_of(cloud, 'role', name='member')}")
        yield running


@pytest.fixture
def site(in_use, tmp_path):
    """Each test ends with a release, which must revoke nothing."""
    cloud = in_use.cloud
    original = assignment_paths(cloud)
    credential = cloud.clouds_yaml.read_text()
    site = Site(tmp_path, cloud, in_use)

    yield site

    cloud.clouds_yaml.write_text(credential)
    held = assignment_paths(cloud)
    site.moorage(f"delete {OPTIONS} --yes")
    released = assignment_paths(cloud)

    for path in original - released:
        cloud.admin("PUT", path)
    for path in released - original:
        cloud.admin("DELETE", path)
    assert released == held


@pytest.mark.acceptance
def test_every_kind_is_imported_revoked_and_granted(site):
    for domain in GROUPS:
        for scope in ("project/p0", "domain/corp", "domain/acme"):
            site.grant(scope, domain=domain)
        for scope in ("project/p1", "domain/tenants"):
            site.grant(scope, domain=domain, inherited=True)
        site.grant("project/p2", "operator", domain, domain_id="default")
        site.grant("system", "reader", domain)  # not member: Keystone adds it to a federated token of any scope

    scopes = [project("p0"), project("child"), project("tenant", "tenants"), project("p2")]
    scopes += [{"domain": {"name": name}} for name in GROUPS]
    hand_made = assignment_paths(site.cloud)

    def logins():
        members = ["member" in site.roles(scope, domain) for domain in GROUPS for scope in scopes]
        return [*members, "reader" in site.roles(SYSTEM)]  # Keystone cannot scope a federated token to the system

    site.import_backends(*GROUPS)
    imported = {file: file.read_text() for file in site.folder.glob("manifests/*")}
    assert "ACCESS]" not in site.apply()
    assert assignment_paths(site.cloud) == hand_made
    assert all(logins())

    for domain in GROUPS:
        site.declare(domain, groups=None)
    site.apply()
    assert not any(logins())
    assert not any("/groups/" in path for path in assignment_paths(site.cloud))

    for file, text in imported.items():
        file.write_text(text)
    site.apply()
    assert assignment_paths(site.cloud) == hand_made
    assert all(logins())


@pytest.mark.acceptance
@pytest.mark.parametrize("domain", GROUPS)
def test_turning_it_on_is_held(site, domain):
    site.import_backends(domain)
    site.declare(domain, roleOwnership=None)
    site.grant("project/p0", domain=domain)
    site.apply()

    site.declare(domain, roleOwnership="All")
    assert "ChangeHeldBack" in site.apply(status=1)
    assert site.roles(project("p0"), domain)

    site.moorage(f"force-rollout KeystoneIdentityBackend/{domain} --state state.json")
    site.apply()
    assert not site.roles(project("p0"), domain)

    site.grant("project/p0", "admin", domain)
    site.apply()
    assert not site.roles(project("p0"), domain)


@pytest.mark.acceptance
def test_own_access_stays(site):
    site.grant("project/admin", "admin")
    site.grant("project/p0")
    site.use_credential(
        username="u0",
        password="u0-password",
        user_domain_name="corp",
        project_name="admin",
        project_domain_id="default",
    )
    site.import_backends("corp")
    site.apply()

    site.declare(groups=None)

    assert "RoleProtected" in site.apply(status=1)
    assert "admin" in site.roles(ADMIN_PROJECT)
    assert not site.roles(project("p0"))


@pytest.mark.acceptance
def test_last_system_administrator_stays(site):
    (other,) = (path for path in assignment_paths(site.cloud) if path.startswith("/system/"))
    site.grant("system", "admin")
    site.cloud.admin("DELETE", other)
    site.import_backends("corp")
    site.apply()

    site.declare(groups=None)
    assert "RoleProtected" in site.apply(status=1)
    assert "admin" in site.roles(SYSTEM)

    site.cloud.admin("PUT", other)
    site.apply()
    assert not site.roles(SYSTEM)


@pytest.mark.acceptance
def test_new_system_role_is_revoked(site):
    """Keystone 25 omits a new system role from its cached list of assignments."""
    site.import_backends("corp")
    site.declare(groups=[{"name": GROUP, "extraRoleAssignments": [{"role": "reader", "system": True}]}])
    site.apply()
    assert site.roles(SYSTEM)

    site.declare(groups=None)
    site.apply()
    assert not site.roles(SYSTEM)

    site.grant("system", "admin")
    assert "role admin" in site.apply()
    assert not site.roles(SYSTEM)


@pytest.mark.acceptance
def test_direct_role_is_only_reported(site):
    site.import_backends("corp")

    assert "UserRolesFound: These users have direct roles, which stay: 'u0'" in site.apply()
    assert "member" in site.roles(SCOPE)


@pytest.mark.acceptance
def test_domain_scoped_token_is_not_clean(site, release):
    site.grant("domain/corp", "admin")
    site.import_backends("corp")
    site.apply()

    site.grant("project/p0")
    site.use_credential(username="u0", password="u0-password", user_domain_name="corp", domain_name="corp")

    assert "not imported: the groups' roles" in site.write_manifests("scoped", status=2)
    assert "roleOwnership" not in (site.folder / "scoped/corp.yaml").read_text()

    if release == 25:
        assert "RolesNotCompared" in site.show(f"plan {OPTIONS}", status=1)
        assert "RolesNotCompared" in site.apply(status=1)
    else:  # its policy already refuses to show the state's record
        assert "not domain scope" in site.apply(status=3)
    assert site.roles(project("p0"))


@pytest.mark.acceptance
def test_imported_role_is_revoked_without_owning_all_roles(site):
    site.grant("project/p0")
    site.import_backends("corp")
    site.declare(roleOwnership=None)
    site.apply()
    assert site.roles(project("p0"))

    site.declare(groups=None)
    site.apply()

    assert not site.roles(project("p0"))
    site.show(f"plan {OPTIONS}")


@pytest.mark.acceptance
def test_more_projects_than_list_limit(site):
    site.import_backends("corp")
    roles = [{"role": "member", "project": {"name": name, "domainName": "Default"}} for name in PROJECTS]
    site.declare(groups=[{"name": GROUP, "roleAssignments": roles}])

    site.apply()

    assert all(site.roles(project(name)) for name in PROJECTS)


@pytest.mark.acceptance
def test_lost_list_of_groups_is_warned_about(site):
    site.grant("project/p0")
    site.import_backends("corp")
    site.apply()

    site.declare(groups=None)

    assert "spec.groups: no role is left" in site.apply()
    assert not site.roles(project("p0"))


@pytest.mark.acceptance
def test_import_after_purged_ids_changes_no_access(site):
    site.grant("project/p0", "admin")
    site.cloud.manage("mapping_purge", "--domain-name", "corp")
    expire_cache(site.cloud)

    site.import_backends("corp")
    assert "roleOwnership" not in (site.folder / "manifests/corp.yaml").read_text()
    site.apply()

    site.declare(roleOwnership="All")
    assert "admin" in site.roles(project("p0"))  # the login restores the group's ID
    assert "ChangeHeldBack" in site.apply(status=1)
    assert "admin" in site.roles(project("p0"))


@pytest.mark.acceptance
def test_group_that_the_directory_omits_keeps_its_roles(site):
    site.import_backends("corp")
    site.grant("project/p0", "admin")

    for old, new, shown in ((GROUP, "away", "shown by ID"), ("away", GROUP, f"group '{GROUP}'")):
        with site.in_use.directory.connection() as connection:
            connection.modify_dn(f"cn={old},ou=groups,{CORP}", f"cn={new}")
        expire_cache(site.cloud)
        assert shown in site.apply(status=1)

    assert "admin" in site.roles(project("p0"))


@pytest.mark.acceptance
def test_misspelt_local_group_keeps_its_roles(site):
    site.import_backends("acme")
    site.apply()

    roles = [{"role": "member", "project": {"name": "research", "domainName": "Default"}}]
    site.declare("acme", groups=[{"name": "stafff", "roleAssignments": roles}])

    assert site.apply(status=1).count("error:") == 1
    assert "SuspectedTypo" in (site.folder / "state.json").read_text()
    assert "member" in site.roles(SCOPE, "acme")


@pytest.mark.acceptance
def test_reclaimed_domain_is_held(site):
    site.import_backends("acme")
    site.edit("acme.yaml", {"spec": {"groups": None, "domain": {"mode": "Manage"}, "onDelete": "Release"}})
    assert "DomainAlreadyExists" in site.apply(status=1)

    site.edit("acme.yaml", {"metadata": {"annotations": {RECLAIM: id_of(site.cloud, "domain", name="acme")}}})

    site.apply(status=1)
    assert "RevokesRoles" in (site.folder / "state.json").read_text()
    assert "member" in site.roles(SCOPE, "acme")
