"""`make demo EXISTING=1`: audit a Keystone that is in use, and manage it with a state file and no daemon.

The cloud has kolla-ansible's defaults, and its users log in throughout. KEYSTONE=25 runs the oldest supported release.
KEEP=1 stops before the release, leaves the cloud running and prints how to use it.
"""

from __future__ import annotations

import contextlib
import os
import sys
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from tests.real.cloud_in_use import GROUP, USER_FILTER, cloud_in_use, cloud_objects
from tests.real.existing_cloud import CLOUD

from demos.cloud_in_use import CloudCommands, users_logging_in
from demos.steps import expect, log, run_demo
from moorage.keystone.types.backend import ADOPT

OPTIONS = f"-f manifests --os-cloud {CLOUD} --state state.json --out files"
PROJECT = "lab"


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

    def grant_and_revoke(self) -> None:
        log(f"Give the directory's group {GROUP} a role on the project {PROJECT}")
        earlier = (self.folder / "state.json").read_text()
        role = {"role": "member", "project": {"name": PROJECT, "domainName": "Default"}}
        self.edit("corp.yaml", {"spec": {"groups": [{"name": GROUP, "roleAssignments": [role]}]}})
        self.show(f"apply {OPTIONS} --yes")
        expect(self.reaches_project("u0"), "its member u0 logs in to the project")

        log("Remove the role from the manifest, and apply that with an old copy of the state")
        self.edit("corp.yaml", {"spec": {"groups": None}})
        (self.folder / "old.json").write_text(earlier)
        refusal = self.show(f"apply {OPTIONS.replace('state.json', 'old.json')} --yes", status=1)
        expect("stale" in refusal, "it is refused, because it does not know of the role")

        self.show(f"apply {OPTIONS} --yes")
        expect(not self.reaches_project("u0"), "with the latest state, u0 loses the role")

    def make_mistakes(self) -> None:
        log("Plan an edit that forgets the user filter")
        self.edit_users(filter=None)
        expect("[WIDENS ACCESS]" in self.show(f"plan {OPTIONS}", status=4), "the plan warns of it")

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

    def reaches_project(self, user: str) -> bool:
        identity = {"methods": ["token"], "token": {"id": self.cloud.login(user, f"{user}-password", "corp").token}}
        scope = {"project": {"name": PROJECT, "domain": {"id": "default"}}}
        return (
            self.cloud.request("POST", "/auth/tokens", {"auth": {"identity": identity, "scope": scope}}).status == 201
        )


def scenario(folder: Path, stack: contextlib.ExitStack) -> None:
    log("Start a cloud without Moorage: Keystone under Apache, MariaDB and memcached (the first run installs Keystone)")
    in_use = stack.enter_context(cloud_in_use(folder, release=int(os.environ.get("KEYSTONE") or 30), kolla=True))
    demo = Demo(folder, in_use.cloud)
    demo.cloud.admin("POST", "/projects", {"project": {"name": PROJECT, "domain_id": "default"}})
    demo.add_misconfigurations()

    def objects() -> object:
        return cloud_objects(demo.cloud), demo.cloud.admin("GET", "/services")

    before = objects()
    keep = os.environ.get("KEEP")

    with users_logging_in(in_use):
        demo.audit_and_import()
        demo.adopt()
        demo.grant_and_revoke()
        demo.make_mistakes()
        if not keep:
            demo.release()

    if keep:
        log("The directory and the provider are still adopted. Try this in another terminal:")
        demo.suggest_and_wait(f"cd {folder}", f"moorage plan {OPTIONS}", f"moorage delete {OPTIONS}")
    else:
        expect(objects() == before, "the cloud's objects equal those before")


if __name__ == "__main__":
    run_demo(scenario)
