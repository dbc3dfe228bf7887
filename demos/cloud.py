"""`make demo DEMO=cloud`: a stack of servers moves from a trust to a grant and back, in a whole cloud.

KEEP=1 leaves everything running and prints how to use it.
"""

import sys
import textwrap
from contextlib import ExitStack
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from tests.delegation.whole_cloud.deployment import WholeCloud
from tests.delegation.whole_cloud.stacks import Stack
from tests.real.cloud import services
from tests.real.delegation.cloud import running_cloud

from demos.steps import expect, keep_running, log, run_demo


def show(output: str) -> None:
    print(textwrap.indent(output, "    "), end="", flush=True)


class Demo(WholeCloud):
    def create_stack(self) -> None:
        log("Alice creates a scaling group of servers, each with a port, two volumes and a secret")
        self.stack = Stack(self, self.alice, "server", name="web")
        expect(len(self.trusts(self.alice)) == 1, "Heat holds a trust")

    def scale_up(self, servers: int) -> None:
        log("An alarm calls the stack's webhook, with no token and no user present")
        self.stack.scale_up()
        expect(self.server_states(self.alice) == ["ACTIVE"] * servers, f"active servers: {servers}")

    def prepare_services(self) -> None:
        self.deploy_delegation()
        self.register("heat")

        log("The operator installs the filter, but forgets Cinder")
        self.accept_tokens("nova", "neutron", "glance", "barbican", "heat")
        report = self.check_services(status=1)
        show(report)
        expect("configure cinder" in report, "the check names Cinder, and the fix")

        log("The operator configures Cinder, and checks the services and the stacks")
        self.accept_tokens("cinder")
        show(self.check_services())
        expect(not self.grants(self.alice), "the check has left no grant")
        show(self.list_stacks())

    def move_to_grant(self) -> None:
        log("The operator tries grants on Alice's project, and Alice updates the stack")
        self.configure_heat(project_ids=self.alice.project_id)
        self.stack.update()
        expect(self.credentials(self.alice) == ["grant"], "a grant has replaced the trust")
        log(f"  its description: {self.grants(self.alice)[0]['description']}")

    def survive_outage(self) -> None:
        log("The delegation service stops")
        self.stop_delegation()
        expect(self.boot_server(self.cloud.bob) == "ACTIVE", "Bob, who has no grant, boots a server from a volume")
        self.start_delegation()

    def move_back(self) -> None:
        log("The operator returns to trusts, and Alice updates the stack")
        self.configure_heat(return_to_trusts="true")
        self.stack.update()
        expect(self.credentials(self.alice) == ["trust"], "a trust has replaced the grant")


def scenario(folder: Path, stack: ExitStack) -> None:
    log("Install the OpenStack services (cached after the first run)")
    services.environment()
    log("Start Keystone")
    demo = Demo(folder, stack.enter_context(running_cloud(folder / "keystone")), log)
    stack.enter_context(demo.servers())

    demo.create_stack()
    demo.scale_up(servers=1)
    demo.prepare_services()
    demo.move_to_grant()
    demo.scale_up(servers=2)
    demo.survive_outage()
    demo.move_back()
    demo.scale_up(servers=3)

    keep_running(
        demo,
        f"The cloud is still running. Its configuration and logs are in {demo.services.folder}.",
        "openstack --os-cloud alice server list",
        "openstack --os-cloud alice stack event list web",
    )


if __name__ == "__main__":
    run_demo(scenario)
