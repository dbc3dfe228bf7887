"""A cloud that 0.8.0's `apply --state` manages is upgraded, goes back, and is upgraded again, while users log in."""

import json
import shutil
from dataclasses import dataclass
from pathlib import Path

import pytest
import yaml
from demos.cloud_in_use import CloudCommands, users_logging_in
from tests.compatibility.checkouts import check_out
from tests.real.cloud_in_use import CLIENT_ID, ENDPOINTS, ISSUER, cloud_in_use
from tests.real.directory import CORP, CORP_PASSWORD
from tests.real.existing_cloud import CLOUD

from moorage.keystone.backend_settings.ldap.disabled_accounts import EVERYONE_ENABLED
from moorage.keystone.types.backend import ADOPT, ADOPT_CONFIG

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1200)]
APPLY = f"apply -f manifests --os-cloud {CLOUD} --state state.json --out files --yes --prune"
KEYSTONE = {"kind": "ExternalKeystone", "name": "cloud"}


@dataclass
class ReleasedCommands(CloudCommands):
    release: Path

    @property
    def variables(self):
        return super().variables | {"PYTHONPATH": str(self.release / "src")}


class Site:
    """The release has adopted `corp` and `acme`, and has attached `plain` with its defaults."""

    def __init__(self, folder, in_use):
        self.folder = folder
        self.in_use = in_use
        self.cloud = in_use.cloud
        self.old = ReleasedCommands(folder, self.cloud, check_out("0.8.0", folder / "release"))
        self.new = CloudCommands(folder, self.cloud)

        self._import_cloud()
        users = {"treeDN": f"ou=people,{CORP}", "nameAttribute": "uid"}
        ldap = {"url": in_use.directory.url, "suffix": CORP, "bindCredentialsSecretRef": {"name": "corp-bind"}}
        self.declare(
            "KeystoneIdentityBackend", "plain", type="LDAP", domain={"name": "plain"}, ldap=ldap | {"users": users}
        )

    def _import_cloud(self):
        old = self.old
        current = f"--current {self.cloud.etc} --current {self.cloud.apache}" if self.in_use.kolla else ""
        old.moorage(f"keystone audit --os-cloud {CLOUD} --out manifests --keystone cloud --fail-on never {current}")
        (self.folder / "manifests/cloud.secrets.yaml").unlink()

        old.edit("acme.yaml", {"metadata": {"annotations": {ADOPT: "true"}}})
        if not self.in_use.kolla:
            old.edit("corp.secrets.yaml", {"stringData": {"password": CORP_PASSWORD}})
            old.edit("corp.yaml", {"metadata": {"annotations": {ADOPT_CONFIG: "true"}}})
            old.edit("acme.secrets.yaml", {"stringData": {"clientSecret": "acme-client-secret"}})
            old.edit("acme.yaml", {"spec": {"oidc": {"issuer": ISSUER, "clientID": CLIENT_ID, "endpoints": ENDPOINTS}}})

    def declare(self, kind, name, /, **spec):
        document = {
            "apiVersion": "keystone.openstack.c5c3.io/v1alpha1",
            "kind": kind,
            "metadata": {"name": name, "namespace": "openstack"},
            "spec": {"keystoneRef": KEYSTONE, **spec},
        }
        (self.folder / "manifests" / f"{name}.yaml").write_text(yaml.safe_dump(document))

    def declare_roles(self, **roles_by_project):
        """Replace the roles of the provider's group."""
        assignments = [
            {"role": role, "project": {"name": project, "domainName": "Default"}}
            for project, roles in roles_by_project.items()
            for role in roles
        ]
        self.new.edit("acme.yaml", {"spec": {"groups": [{"name": "staff", "roleAssignments": assignments}]}})

    def apply(self, commands):
        """Apply the folder. If that changes a domain's file, install it and apply again, as the guide says."""
        with users_logging_in(self.in_use):
            installed = self._domain_files()
            commands.show(APPLY, status=None if self.in_use.kolla else 0)

        if self._domain_files() != installed:
            shutil.copytree(self.folder / "files/domains", self.cloud.domains, dirs_exist_ok=True)
            self.cloud.restart()
        if self.in_use.kolla:
            commands.show(APPLY)

    def _domain_files(self):
        return {file.name: file.read_bytes() for file in self.folder.glob("files/domains/*.conf")}

    def user_ids(self):
        plain = self.cloud.login("u0", "u0-password", "plain").body["token"]["user"]["id"]
        return self.in_use.user_ids() | {"plain": plain}

    def roles(self, project):
        """The roles that a user of the provider gets at a login."""
        identity = {"methods": ["token"], "token": {"id": self.in_use.federated_login("alice").token}}
        scope = {"project": {"name": project, "domain": {"id": "default"}}}
        response = self.cloud.request("POST", "/auth/tokens", {"auth": {"identity": identity, "scope": scope}})
        return {role["name"] for role in response.body.get("token", {}).get("roles", ())}

    def write_listed_lines(self):
        findings = json.loads(self.new.moorage("lint --upgrade manifests -o json", status=1))["findings"]
        listed = {
            (item["name"], item["path"])
            for item in findings
            if item["rule"] == "Upgrade" or item["severity"] == "error"
        }
        assert listed == {("plain", "spec.ldap.users.idAttribute"), ("plain", "spec.extraOptions[user_enabled_invert]")}

        self.new.edit(
            "plain.yaml", {"spec": {"ldap": {"users": {"idAttribute": "cn"}}, "extraOptions": EVERYONE_ENABLED}}
        )


@pytest.fixture
def site(tmp_path, kolla):
    with cloud_in_use(tmp_path, kolla=kolla) as in_use:
        site = Site(tmp_path, in_use)
        site.apply(site.old)
        yield site


@pytest.mark.parametrize("kolla", [False, True], ids=["stored settings", "files"])
@pytest.mark.parametrize("writes_lines", [True, False], ids=["with the lines", "without them"])
def test_each_release_revokes_what_the_other_granted(site, writes_lines):
    site.declare_roles(research=["member", "service"])
    site.apply(site.old)
    before = site.user_ids()
    token = site.cloud.login("u0", "u0-password", "plain").token

    if writes_lines:
        site.write_listed_lines()
        site.apply(site.old)
    site.apply(site.new)
    assert (site.user_ids(), site.roles("research")) == (before, {"member", "reader", "service"})

    site.declare_roles(research=["member", "admin"])
    site.apply(site.new)
    assert site.roles("research") & {"admin", "service"} == {"admin"}

    site.declare_roles(research=["member", "service"])
    site.apply(site.old)
    assert (site.user_ids(), site.roles("research")) == (before, {"member", "reader", "service"})

    site.declare_roles(research=["member"])
    site.apply(site.new)
    assert (site.user_ids(), site.roles("research")) == (before, {"member", "reader"})
    assert site.cloud.request("GET", "/auth/projects", headers={"X-Auth-Token": token}).status == 200


@pytest.mark.parametrize("kolla", [False])
def test_a_team_keeps_its_project_on_the_way_back(site):
    group = {"backendRef": {"name": "acme"}, "name": "staff", "roles": ["member"]}
    site.declare("KeystoneProject", "team", domainName="Default", groups=[group])
    site.apply(site.new)
    [project] = site.cloud.admin("GET", "/projects?name=team")["projects"]

    (site.folder / "manifests/team.yaml").unlink()
    state = (site.folder / "state.json").read_bytes()
    site.old.show(APPLY, status=2)
    assert (site.roles("team"), (site.folder / "state.json").read_bytes()) == ({"member", "reader"}, state)

    site.declare_roles(research=["member"], team=["member"])
    site.apply(site.new)
    site.cloud.admin("PATCH", f"/projects/{project['id']}", {"project": {"enabled": True}})

    site.apply(site.old)
    assert site.roles("team") == {"member", "reader"}
