"""`make demo DEMO=active-directory`: go from a URL, a bind account and a group's name to a project login.

The directory is Samba's Active Directory, or 389 Directory Server with DIRECTORY=389. No manifest is edited by hand.
"""

import contextlib
import json
import os
import shlex
import sys
from dataclasses import dataclass
from pathlib import Path

import requests
import yaml

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from tests.real.corporate import GROUP, INNER_GROUP, PASSWORD, CorporateDirectory
from tests.real.dirsrv import dirsrv
from tests.real.samba import samba

from demos.steps import Commands, expect, log, run_demo
from moorage.core.meta import JsonObject

DIRECTORIES = {"samba": ("Samba as an Active Directory", samba), "389": ("389 Directory Server", dirsrv)}
DOMAIN = "corp"
PROJECT = "research"
USER = "nested"
EXPLAIN = f"keystone explain-login {USER} -n openstack --project {PROJECT}"


@dataclass
class Demo(Commands):
    directory: CorporateDirectory
    url: str = ""

    def deploy_keystone(self) -> None:
        log(f"Deploy a Keystone (the first run builds its image), and create the project {PROJECT}")
        self.moorage("init keystone --out cloud")
        self.apply()

        admin = yaml.safe_load(self.moorage("keystone credentials -n openstack"))["clouds"]["moorage"]["auth"]
        self.url = admin["auth_url"]
        token = self.log_in(admin["username"], admin["password"], "Default", "admin").headers["X-Subject-Token"]
        self.post("/projects", {"project": {"name": PROJECT}}, token).raise_for_status()

    def attach_directory(self) -> None:
        log(f"Let Moorage write the backend, with a role for the group {GROUP}")
        (self.folder / "bind-password").write_text(self.directory.bind_password)
        options = {
            "url": self.directory.tls_url,
            "ca-file": str(self.directory.ca_file.relative_to(self.folder)),
            "bind-user": self.directory.bind_dn,
            "password-file": "bind-password",
            "group": GROUP,
            "project": PROJECT,
            "project-domain": "Default",
            "name": DOMAIN,
            "out": "cloud",
        }
        self.show("init ldap " + " ".join(f"--{name} {shlex.quote(value)}" for name, value in options.items()))

        log("Apply it as it is")
        self.moorage("lint --strict cloud")
        self.apply()
        self.show("status -n openstack")

        [backend] = json.loads(self.moorage("get KeystoneIdentityBackend -n openstack -o json"))["items"]
        expect(all(item["status"] == "True" for item in backend["status"]["conditions"]), "every condition is True")

    def create_credential(self) -> JsonObject:
        """Log the user in, and return the `identity` of a login with a new application credential."""
        log(f"Log in as the user {USER}, who is in {GROUP} only through the group {INNER_GROUP}")
        response = self.log_in(USER, PASSWORD, DOMAIN, PROJECT)
        token = response.json().get("token", {})
        expect("member" in [role["name"] for role in token.get("roles", ())], f"{USER} is a member of {PROJECT}")
        expect(self.log_in("ungrouped", PASSWORD, DOMAIN, PROJECT).status_code == 401, "a user in no group is not")
        self.show(EXPLAIN)

        path = f"/users/{token['user']['id']}/application_credentials"
        created = self.post(path, {"application_credential": {"name": "script"}}, response.headers["X-Subject-Token"])
        credential = created.json()["application_credential"]
        identity = {
            "methods": ["application_credential"],
            "application_credential": {"id": credential["id"], "secret": credential["secret"]},
        }
        expect(self.authenticate(identity).status_code == 201, "their application credential works")
        return identity

    def disable_user(self, credential: JsonObject) -> None:
        log(f"Disable {USER} in the directory")
        self.directory.disable(USER)
        expect(self.authenticate(credential).status_code == 401, "their application credential stops working")
        expect("disabled" in self.show(EXPLAIN, status=1), "explain-login says why")
        expect(self.log_in("plain", PASSWORD, DOMAIN, PROJECT).status_code == 201, "other members still log in")

    def apply(self) -> None:
        self.moorage("apply -f cloud")
        self.moorage("wait -f cloud --timeout 10m")

    def log_in(self, name: str, password: str, domain: str, project: str) -> requests.Response:
        user = {"name": name, "password": password, "domain": {"name": domain}}
        scope = {"project": {"name": project, "domain": {"id": "default"}}}
        return self.authenticate({"methods": ["password"], "password": {"user": user}}, scope=scope)

    def authenticate(self, identity: JsonObject, **scope: JsonObject) -> requests.Response:
        return self.post("/auth/tokens", {"auth": {"identity": identity, **scope}})

    def post(self, path: str, body: JsonObject, token: str = "") -> requests.Response:
        return requests.post(self.url + path, json=body, headers={"X-Auth-Token": token} if token else {}, timeout=60)


def scenario(folder: Path, stack: contextlib.ExitStack) -> None:
    choice = os.environ.get("DIRECTORY") or "samba"
    if choice not in DIRECTORIES:
        raise SystemExit(f"DIRECTORY must be one of: {', '.join(DIRECTORIES)}")

    product, server = DIRECTORIES[choice]
    log(f"Start {product}, and Moorage in one-machine mode")
    demo = Demo(folder, stack.enter_context(server(folder / "directory")))
    demo.moorage("up --detach --data data")
    stack.callback(demo.moorage, "down --data data")

    demo.deploy_keystone()
    demo.attach_directory()
    demo.disable_user(demo.create_credential())

    if os.environ.get("KEEP"):
        log(f"The directory is still attached, and every user's password is {PASSWORD}. Try this in another terminal:")
        users = ("plain", "locked", "expired", "ungrouped")
        demo.suggest_and_wait(*(f"moorage keystone explain-login {user} -n openstack" for user in users))


if __name__ == "__main__":
    run_demo(scenario)
