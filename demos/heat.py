"""`make demo DEMO=heat`: an unmodified Heat scales a stack for an absent user, with trusts forbidden in Keystone.

KEEP=1 leaves everything running and prints how to use it.
"""

import json
import sys
from contextlib import ExitStack
from pathlib import Path

import requests

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from tests.real import glance, heat
from tests.real.delegation.cloud import running_cloud
from tests.real.delegation.heat_deployment import HeatDeployment, Stack

from demos.steps import expect, keep_running, log, run_demo, show_audit_trail

OPENSTACK = "openstack --os-cloud alice"


class Demo(HeatDeployment):
    def start_heat(self) -> None:
        log("Forbid trusts in Keystone")
        self.forbid_trusts()
        trust = {"trustor_user_id": self.alice.id, "trustee_user_id": self.cloud.account.id, "impersonation": True}
        headers = {"X-Auth-Token": self.alice.token}
        response = requests.post(f"{self.cloud.url}/OS-TRUST/trusts", json={"trust": trust}, headers=headers)
        expect(response.status_code == 403, "Keystone refuses to create a trust")
        log("Register and start an unmodified Heat, with moorage-auth and no trustee password")
        self.use_grants()
        self.heat.start()

    def create_stack(self) -> None:
        log("Alice creates a stack whose scaling group adds Glance images")
        (self.folder / "scaling.yaml").write_text(self.template)
        self.run(f"{OPENSTACK} stack create web --template scaling.yaml --wait")
        self.stack = Stack(self, "web", self.alice)
        self.webhook = self.stack.webhook()
        [self.grant] = self.grants(self.alice)
        expect(self.grant["enabled"] and not self.trusts(self.alice), f"Heat holds grant {self.grant['id']}, no trust")

    def scale_up(self, images: int) -> None:
        log("An alarm calls the stack's webhook, with no token and no user present")
        before = len(self.audit("service_grant.redeem"))
        self.stack.scale_up(self.webhook).raise_for_status()
        expect(self.image_count(self.alice) == images, f"images in Alice's project: {images}")
        expect(len(self.audit("service_grant.redeem")) == before + 1, "Heat redeemed the grant once")

    def remove_role(self) -> None:
        log("The administrator removes Alice's role, and the alarm fires again")
        self.alice.unassign("member")
        refused = requests.post(self.webhook).status_code == 403
        expect(refused and self.image_count(self.alice) == 1, "the webhook returns 403, and the group does not grow")
        log("Alice gets her role back, and sees what happened")
        self.alice.assign("member")
        events = json.loads(self.run(f"{OPENSTACK} stack event list web -f json"))
        [event] = [event for event in events if event["resource_status"] == "SIGNAL_FAILED"]
        expect("paused (role_lost)" in event["resource_status_reason"], event["resource_status_reason"])
        self.scale_up(images=2)
        expect([grant["id"] for grant in self.grants(self.alice)] == [self.grant["id"]], "the same grant works again")

    def delete_grant(self) -> None:
        log("Alice deletes the grant, and the alarm fires again")
        self.run(f"{OPENSTACK} service grant delete {self.grant['id']}")
        expect(requests.post(self.webhook).status_code == 403, "the webhook returns 403")
        details = self.stack.show()
        status = f"{details['stack_status']}: {details['stack_status_reason']}"
        expect(status.startswith("CHECK_FAILED") and self.grant["id"] in status, status)

    def repair(self) -> None:
        log("Alice updates the stack")
        self.run(f"{OPENSTACK} stack update web --existing --wait")
        [grant] = self.grants(self.alice)
        expect(grant["enabled"] and grant["id"] != self.grant["id"], f"grant {grant['id']} replaces the deleted one")

    def delete_stack(self) -> None:
        log("Alice deletes the stack")
        self.run(f"{OPENSTACK} stack delete web --yes --wait")
        expect(not self.grants(self.alice) and not self.image_count(self.alice), "the images and the grant are gone")


def scenario(folder: Path, stack: ExitStack) -> None:
    log("Install Heat, Glance and the openstack command (cached after the first run)")
    heat.environment()
    glance.environment()
    log("Start Keystone")
    demo = Demo(folder, stack.enter_context(running_cloud(folder / "keystone")), log)
    stack.enter_context(demo.servers())
    demo.start_heat()
    demo.create_stack()
    demo.scale_up(images=1)
    demo.remove_role()
    demo.delete_grant()
    demo.repair()
    demo.scale_up(images=3)
    demo.delete_stack()
    show_audit_trail(demo)
    keep_running(
        demo,
        "Heat is still running.",
        f"{OPENSTACK} stack create web --template {folder / 'scaling.yaml'} --wait",
        f'curl -X POST "$({OPENSTACK} stack output show web webhook -f value -c output_value)"',
        f"{OPENSTACK} service grant list",
    )


if __name__ == "__main__":
    run_demo(scenario)
