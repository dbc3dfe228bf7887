"""`make demo DEMO=adoption`: an operator adopts the directory and the provider of a Keystone in use, and releases them.

Its users log in throughout. KEEP=1 stops before the release, leaves everything running and prints how to use it.
"""

import contextlib
import os
import sys
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from tests.real.cloud_in_use import CLIENT_ID, ENDPOINTS, ISSUER, USER_FILTER, cloud_in_use, cloud_objects
from tests.real.directory import CORP_PASSWORD
from tests.real.existing_cloud import CLOUD
from tests.real.process import poll

from demos.cloud_in_use import CloudCommands, users_logging_in
from demos.steps import expect, log, run_demo
from moorage.keystone.types.backend import ADOPT, ADOPT_CONFIG

BACKEND = "KeystoneIdentityBackend/corp -n openstack"
PLAN = f"plan manifests --os-cloud {CLOUD}"
PLAN_WITH_CLUSTER = f"{PLAN} --kubeconfig data/kubeconfig"


@dataclass
class Demo(CloudCommands):
    def complete_manifests(self) -> None:
        log("Fill in what the audit could not read, and permit the adoption of corp and acme")
        self.edit("cloud.secrets.yaml", {"stringData": {"password": self.cloud.password}})
        self.edit("corp.secrets.yaml", {"stringData": {"password": CORP_PASSWORD}})
        self.edit("corp.yaml", {"metadata": {"annotations": {ADOPT_CONFIG: "true"}}})

        oidc = {"issuer": ISSUER, "clientID": CLIENT_ID, "endpoints": ENDPOINTS}
        self.edit("acme.secrets.yaml", {"stringData": {"clientSecret": "demo"}})
        self.edit("acme.yaml", {"metadata": {"annotations": {ADOPT: "true"}}, "spec": {"oidc": oidc}})

    def plan(self) -> None:
        log("Plan an adoption that forgets the directory's user filter")
        self.edit_users(filter=None)
        expect("[WIDENS ACCESS]" in self.show(PLAN, status=1), "the plan warns of it")

        log("Put the filter back, and plan again")
        self.edit_users(filter=USER_FILTER)
        expect("ACCESS]" not in self.show(PLAN, status=4), "nobody gains or loses access")

    def apply(self) -> None:
        self.moorage("apply -f manifests")
        self.moorage("wait -f manifests --timeout 2m")

    def adopt(self) -> None:
        log("Adopt the directory and the provider")
        self.apply()
        self.show("status -n openstack")
        self.show(PLAN_WITH_CLUSTER)

    def hold_back_edit(self) -> None:
        log("Apply an edit that would give every directory user a new ID")
        self.edit_users(idAttribute="entryUUID")
        expect("[CHANGES USER IDS]" in self.moorage(PLAN_WITH_CLUSTER, status=1), "the plan warns of it")

        self.moorage("apply -f manifests")
        poll(lambda: "ChangeHeldBack" in self.moorage("status -n openstack", status=None), what="the edit is held")
        self.show("status -n openstack", status=None)

        log("Revert the edit")
        self.edit_users(idAttribute="uid")
        self.apply()

    def pause(self) -> None:
        log("Pause the backend, and shut the user u1 out by hand")
        self.show(f"pause {BACKEND}")
        [domain] = self.cloud.admin("GET", "/domains?name=corp")["domains"]
        narrowed = {"config": {"ldap": {"user_filter": f"(&{USER_FILTER}(!(uid=u1)))"}}}
        self.cloud.admin("PATCH", f"/domains/{domain['id']}/config", narrowed)

        self.moorage(f"reconcile {BACKEND}")
        self.show("status -n openstack", status=None)
        expect(not self.can_log_in("u1"), "the change by hand stays")

        self.show(f"resume {BACKEND}")
        self.moorage(f"wait {BACKEND} --timeout 2m")
        expect(self.can_log_in("u1"), "the manifest is in effect again")

    def release(self) -> None:
        log("Release the directory and the provider")
        expect("ACCESS]" not in self.show(f"{PLAN_WITH_CLUSTER} --delete", status=4), "nobody gains or loses access")
        self.show("delete -f manifests")

    def keep_running(self) -> None:
        log("The directory and the provider are still adopted. Try this in another terminal:")
        self.suggest_and_wait(
            f"moorage keystone audit --os-cloud {CLOUD}",
            "moorage tree ExternalKeystone cloud -n openstack",
            f"moorage delete -f {self.folder / 'manifests'}",
        )


def scenario(folder: Path, stack: contextlib.ExitStack) -> None:
    log("Start a cloud without Moorage: Keystone under Apache, MariaDB and memcached (the first run installs Keystone)")
    in_use = stack.enter_context(cloud_in_use(folder))
    demo = Demo(folder, in_use.cloud)
    demo.add_misconfigurations()
    before = cloud_objects(demo.cloud)
    keep = os.environ.get("KEEP")

    with users_logging_in(in_use):
        log("Audit it, with only clouds.yaml")
        demo.audit()
        demo.complete_manifests()
        demo.plan()

        log("Start Moorage in one-machine mode")
        demo.moorage("up --detach --data data --allow-private-networks 127.0.0.1/32")
        stack.callback(demo.moorage, "down --data data")

        demo.adopt()
        demo.hold_back_edit()
        demo.pause()
        if not keep:
            demo.release()

    if keep:
        demo.keep_running()
    else:
        expect(cloud_objects(demo.cloud) == before, "the cloud's objects equal those before")


if __name__ == "__main__":
    run_demo(scenario)
