"""`make demo DEMO=existing`: audit a Keystone that is in use, and manage it with a state file and no daemon.

The cloud has kolla-ansible's defaults, and its users log in throughout. KEYSTONE=25 runs the oldest supported release.
KEEP=1 stops before the release, leaves the cloud running and prints how to use it.
"""

import contextlib
import os
import re
import shutil
import sys
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from tests.real.cloud_in_use import GROUP, USER_FILTER, cloud_in_use, cloud_objects
from tests.real.existing_cloud import CLOUD

from demos.cloud_in_use import CloudCommands, users_logging_in
from demos.steps import expect, log, run_demo
from moorage.core.reclaim import RECLAIM
from moorage.keystone.types.backend import ADOPT

OPTIONS = f"-f manifests --os-cloud {CLOUD} --state state.json --out files"
PROJECT = "lab"
ROLE_LINE = f"- {{role: member, project: {{name: {PROJECT}, domainName: Default}}}}"


@dataclass
class Demo(CloudCommands):
    def audit_and_import(self) -> None:
        log("Audit it with clouds.yaml and its configuration files, and import its directory and provider")
        self.audit(
            " ".join(f"--current {path.relative_to(self.folder)}" for path in (self.cloud.etc, self.cloud.apache))
        )

        log("Permit the adoption of the provider. The administrator's password stays in clouds.yaml")
        (self.folder / "manifests/cloud.secrets.yaml").unlink()
        self.edit("acme.yaml", {"metadata": {"annotations": {ADOPT: "true"}}})

    def adopt(self) -> None:
        log("Apply the manifests")
        output = self.show(f"apply {OPTIONS} --current {self.cloud.etc.relative_to(self.folder)} --yes")
        expect("ACCESS]" not in output, "nobody gains or loses access")

        saved = (self.folder / "state.json").read_text()
        self.moorage(f"apply {OPTIONS}")
        expect((self.folder / "state.json").read_text() == saved, "a second run changes nothing")

    def revoke_imported_role(self) -> None:
        log(f"The audit imported the hand-made role of the group {GROUP}. Delete its line: {ROLE_LINE}")
        expect("member" in self.roles_of("u0"), f"so far, its member u0 logs in to the project {PROJECT}")
        earlier = (self.folder / "state.json").read_text()

        manifest = self.folder / "manifests/corp.yaml"
        lines = manifest.read_text().splitlines(keepends=True)
        manifest.write_text("".join(line for line in lines if line.strip() != ROLE_LINE))
        self.show(f"apply {OPTIONS} --yes")
        expect(not self.roles_of("u0"), "u0 can no longer log in to the project")

        log("Apply with an old copy of the state")
        (self.folder / "old.json").write_text(earlier)
        refusal = self.show(f"apply {OPTIONS.replace('state.json', 'old.json')} --yes", status=1)
        expect("stale" in refusal, "it is refused")

    def remove_undeclared_admin(self) -> None:
        log(f"Give {GROUP} the role admin by hand")
        self.grant_by_hand("admin")
        expect("admin" in self.roles_of("u0"), "u0 logs in as an administrator")

        log("Lose the state file, and reclaim the backends with a new one")
        (self.folder / "state.json").unlink()
        shutil.rmtree(self.folder / "files")
        refusal = self.show(f"apply {OPTIONS} --yes", status=1)
        for backend, uid in re.findall(rf"(\w+) with {RECLAIM}=([\w-]+)", refusal):
            self.edit(f"{backend}.yaml", {"metadata": {"annotations": {RECLAIM: uid}}})

        report = self.show(f"apply {OPTIONS} --yes", status=1)
        expect("ChangeHeldBack" in report and "'admin'" in report, "the new state reports the undeclared role")
        expect("admin" in self.roles_of("u0"), "it revokes nothing until you accept that")

        log("Accept the revocation")
        self.show("force-rollout KeystoneIdentityBackend/corp --state state.json")
        self.show(f"apply {OPTIONS} --yes")
        expect(not self.roles_of("u0"), "u0 is no longer an administrator")

    def make_mistakes(self) -> None:
        log("Plan an edit that forgets the user filter")
        self.edit_users(filter=None)
        plan = self.show(f"plan {OPTIONS}", status=1)
        expect("[WIDENS ACCESS]" in plan and "ChangeHeldBack" in plan, "it would widen access, so it is held back")

        log("Apply a filter that matches nobody")
        file = self.folder / "files/domains/keystone.corp.conf"
        working = file.read_text()
        self.edit_users(filter="(uid=nobody)")
        output = self.show(f"apply {OPTIONS} --yes", status=1)
        expect("ChangeHeldBack" in output and file.read_text() == working, "it is held back, and the file is unchanged")

        self.edit_users(filter=USER_FILTER)
        self.moorage(f"apply {OPTIONS} --yes")

    def release(self) -> None:
        log("Release the directory and the provider")
        expect("ACCESS]" not in self.show(f"delete {OPTIONS} --yes"), "nobody gains or loses access")

    def grant_by_hand(self, role_name: str) -> None:
        (domain,) = self.cloud.admin("GET", "/domains?name=corp")["domains"]
        (group,) = self.cloud.admin("GET", f"/groups?domain_id={domain['id']}&name={GROUP}")["groups"]
        (project,) = self.cloud.admin("GET", f"/projects?name={PROJECT}")["projects"]
        (role,) = self.cloud.admin("GET", f"/roles?name={role_name}")["roles"]
        self.cloud.admin("PUT", f"/projects/{project['id']}/groups/{group['id']}/roles/{role['id']}")

    def roles_of(self, user: str) -> set[str]:
        scope = {"project": {"name": PROJECT, "domain": {"id": "default"}}}
        return self.cloud.roles_in(scope, self.cloud.login(user, f"{user}-password", "corp"))


def scenario(folder: Path, stack: contextlib.ExitStack) -> None:
    log("Start a cloud without Moorage: Keystone under Apache, MariaDB and memcached (the first run installs Keystone)")
    in_use = stack.enter_context(cloud_in_use(folder, release=int(os.environ.get("KEYSTONE") or 30), kolla=True))
    demo = Demo(folder, in_use.cloud)
    demo.cloud.admin("POST", "/projects", {"project": {"name": PROJECT, "domain_id": "default"}})
    demo.add_misconfigurations()

    def objects() -> object:
        return cloud_objects(demo.cloud), demo.cloud.admin("GET", "/services")

    before = objects()
    demo.grant_by_hand("member")
    keep = os.environ.get("KEEP")

    with users_logging_in(in_use):
        demo.audit_and_import()
        demo.adopt()
        demo.revoke_imported_role()
        demo.remove_undeclared_admin()
        demo.make_mistakes()
        if not keep:
            demo.release()

    if keep:
        log("The directory and the provider are still adopted. Try this in another terminal:")
        demo.suggest_and_wait(f"cd {folder}", f"moorage plan {OPTIONS}", f"moorage delete {OPTIONS}")
    else:
        expect(objects() == before, "the cloud's objects equal those before, except for the revoked role")


if __name__ == "__main__":
    run_demo(scenario)
