"""A cloud with the previous release's state file is upgraded, goes back, and is upgraded again, while users log in."""

import shutil
from dataclasses import dataclass
from pathlib import Path

import pytest
import yaml
from demos.cloud_in_use import CloudCommands, users_logging_in
from tests.compatibility.checkouts import check_out
from tests.compatibility.releases import PREVIOUS
from tests.real.cloud_in_use import CLIENT_ID, ENDPOINTS, ISSUER, cloud_in_use
from tests.real.directory import CORP, CORP_PASSWORD
from tests.real.existing_cloud import CLOUD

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
        self.old = ReleasedCommands(folder, self.cloud, check_out(PREVIOUS, folder / "release"))
        self.new = CloudCommands(folder, self.cloud)

        self._import_cloud()
        users = {"treeDN": f"ou=people,{CORP}", "idAttribute": "uid", "nameAttribute": "uid"}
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


@pytest.fixture
def site(tmp_path, kolla):
    with cloud_in_use(tmp_path, kolla=kolla) as in_use:
        site = Site(tmp_path, in_use)
        site.apply(site.old)
        yield site


@pytest.mark.parametrize("kolla", [False, True], ids=["stored settings", "files"])
def test_each_release_revokes_what_the_other_granted(site):
    site.declare_roles(research=["member", "service"])
    site.apply(site.old)
    before = site.user_ids()
    token = site.cloud.login("u0", "u0-password", "plain").token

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
