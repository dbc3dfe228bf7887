"""Run the commands with which an operator deploys and maintains the delegation service, beside a real Keystone.

The service has the local CA of `--dev`, because `delegation/spiffe/test_spire_guide.py` covers SPIRE.
"""

import configparser
import re
from contextlib import ExitStack

import pytest
import yaml
from tests.docs.commands import blocks
from tests.docs.newcomer import Newcomer
from tests.real.delegation.cloud import running_cloud
from tests.real.delegation.deployment import BIN
from tests.real.glance import OpenStackClient
from tests.real.keystone import PASSWORD
from tests.real.ports import free_port
from tests.real.process import Command, running

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1200)]

AUDIT_LOG = "docs/delegation/audit-log.md"
BREACH = "docs/delegation/breach.md"
DEPLOYMENT = "docs/delegation/deployment.md"
OPERATIONS = "docs/delegation/operations.md"
SECRETS = "docs/delegation/rotate-secrets.md"
STORAGE = "docs/delegation/storage.md"


class Node:
    """The test starts and stops the service, in place of systemd."""

    def __init__(self, home, cloud):
        self.cloud = cloud
        self.conf = home / "service/delegation.conf"
        self.process = ExitStack()
        self.alice = cloud.user("member", name="alice", project_id=cloud.create("project", name="demo"))
        self.internal_port = free_port()
        public = f"127.0.0.1:{free_port()}"
        internal = f"127.0.0.1:{self.internal_port}"

        self.reader = reader = Newcomer(home)
        reader.run(f"export PYTHONPATH={OpenStackClient.install(home).variables['PYTHONPATH']} OS_CLOUD=admin")
        reader.addresses = {
            "/var/lib/moorage-delegation": str(self.conf.parent),
            "--config delegation.conf": f"--config {self.conf}",
            "sandbox/dev": str(self.conf.parent / "dev"),
            "/etc/moorage/keystone-password": str(home / "password"),
            "--password-prompt": '--password "$(cat password)"',
            "--trust-domain example.com --workload-api-socket unix:///run/spire/agent.sock": "--dev",
            "spiffe://example.com": "spiffe://dev.example",
            "https://keystone.example.com/v3": cloud.url,
            "https://delegation.example.com": f"http://{public}",
            "--internal-address 0.0.0.0:8444": f"--internal-address {internal} --public-address {public}",
            "delegation.internal.example.com:8444": internal,
            "127.0.0.1:8444": internal,
            "127.0.0.1:8443": public,
            "192.0.2.11:8080": f"127.0.0.1:{free_port()}",
            "USER_ID": self.alice.id,
            "acf09caf63644e15b2e8f76967d3228e": self.alice.id,
        }
        (home / "password").write_text(PASSWORD)

        second_admin = cloud.user("member", name="second")
        second_admin.assign("admin", on="system")
        scopes = {"admin": {"system_scope": "all"}, "second": {"system_scope": "all"}}
        scopes["alice"] = {"project_id": self.alice.project_id}
        login = {"auth_url": cloud.url, "password": PASSWORD, "user_domain_id": "default"}
        clouds = {name: {"auth": login | {"username": name} | scope} for name, scope in scopes.items()}
        (home / "clouds.yaml").write_text(yaml.safe_dump({"clouds": clouds}))

    def restart(self):
        self.process.close()
        command = Command(
            "node", [str(BIN / "moorage"), "delegation", "serve", "--config", str(self.conf)], self.reader.home
        )
        self.process.enter_context(running(command, port=self.internal_port))

    def configure(self, text):
        settings = configparser.ConfigParser(interpolation=None)
        settings.read(self.conf)
        settings.read_string(self.reader.localized(text))
        with self.conf.open("w") as file:
            settings.write(file)

    def grant(self):
        """Create a grant as Alice, which the pages then call GRANT_ID."""
        _, create = blocks("docs/delegation/quick-start.md", "The same with the openstack command", "shell")[
            0
        ].splitlines()
        output = self.reader.run(f"OS_CLOUD=alice {create} -f value -c id")
        self.reader.addresses["GRANT_ID"] = output.split()[-1]

    def redeem(self):
        return self.reader.run(blocks(DEPLOYMENT, "Try it without SPIRE", "sh")[-1])


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_cloud(tmp_path_factory.mktemp("keystone")) as cloud:
        node = Node(tmp_path_factory.mktemp("home"), cloud)
        cloud.call("DELETE", f"/users/{cloud.account.id}")

        node.reader.do(DEPLOYMENT, "1. Create the service account", language="sh")
        for block in node.reader.follow(DEPLOYMENT, "sh", "2. Configure and start"):
            if "delegation check" in block:
                break

        with node.process:
            node.restart()
            node.reader.do(DEPLOYMENT, "3. Publish the endpoint and register services", language="sh")
            yield node


def test_changes_of_settings(node):
    reader = node.reader
    node.configure("[workloads]\nmax_roles = member, reader")
    node.configure(blocks(OPERATIONS, "Monitoring", "ini")[0])
    node.configure(blocks(OPERATIONS, "Rate limits", "ini")[0])
    node.configure(blocks(OPERATIONS, "Policy", "ini")[0])
    node.configure(blocks(AUDIT_LOG, "Limit the audit log", "ini")[0])
    node.conf.with_name("policy.yaml").write_text(blocks(OPERATIONS, "Policy", "yaml")[0])

    next(reader.follow(DEPLOYMENT, "shell", "Turn on workloads"))
    node.restart()

    node.cloud.create("role", name="load-balancer_member")
    reader.do(DEPLOYMENT, "Change a service")
    reader.do(OPERATIONS, "Monitoring", "Rate limits", "Policy")


def test_audit_log(node):
    reader = node.reader
    node.grant()
    assert "access_token" in node.redeem()

    reader.addresses["COLLECTED_DIRECTORY"] = str(node.conf.with_name("audit"))
    reader.do(AUDIT_LOG, "Read the audit log", "Send audit events elsewhere", "When a disk fills")
    reader.do(AUDIT_LOG, "Rotate the audit log", language="sh")
    assert "invalid_grant" in node.redeem()


def test_rotation_of_secrets(node):
    reader = node.reader
    node.grant()

    assert "is active" in reader.try_out(SECRETS, "Rotate the master key")
    reader.do(SECRETS, "Rotate signing keys")
    requested = reader.try_out(SECRETS, "Rotate signing keys", language="sh")
    reader.run(f"OS_CLOUD=second {re.search('moorage delegation key confirm.*', requested)[0]}")

    (reader.home / "password").write_text("another-long-password")
    reader.do(SECRETS, "Change the account's password")
    node.grant()
    assert "access_token" in node.redeem()


def test_restore_keeps_a_revocation(node):
    reader = node.reader
    node.grant()
    reader.try_out(STORAGE, "Back up", "Recover from a rollback")
    reader.run("moorage delegation grant delete GRANT_ID")

    node.process.close()
    node.configure(blocks(STORAGE, "2. Name an empty store", "ini")[0])
    reader.addresses["node1/audit --audit-directory node2/audit"] = str(node.conf.with_name("audit"))
    assert "grants deleted: 1" in reader.try_out(STORAGE, "3. Restore the backup")

    node.restart()
    assert "invalid_grant" in node.redeem()


def test_response_to_a_breach(node):
    reader = node.reader
    node.grant()
    reader.answers["grant delete --user alice"] = "--yes"
    reader.addresses |= {
        "offboard USER --domain DOMAIN": "offboard alice --domain Default",
        "SERVICE --user USER": "Heat --user alice",
    }

    reader.try_out(BREACH, "2. Delete the grants")
    reader.do(BREACH, "4. Look for what outlives a grant", "5. Before you give an account back")
    assert "invalid_grant" in node.redeem()
