"""The commands that show a held backend end by saying that access remains."""

import json

import pytest
from tests.cli.harness import BACKEND, BACKENDS, call, condition, declare

from moorage.keystone.delivery.records.accepted import record
from moorage.keystone.types.backend import KIND

pytestmark = pytest.mark.slow
REMAINS = f"{BACKEND}: access remains, because the removal in spec.ldap.users.filter waits"


@pytest.fixture(scope="module")
def arguments(served):
    async def hold_narrower_filter(client):
        accepted = record(KIND.parse(await client.get(BACKENDS, BACKEND))).to_wire()
        await client.patch(BACKENDS, BACKEND, {"spec": {"ldap": {"users": {"filter": "(!(uid=leaver))"}}}})

        held = {"cause": "DirectoryRejects", "message": "why", "revision": "2-1"}
        status = {"observedGeneration": 2, "accepted": accepted, "heldChange": held}
        await client.patch(BACKENDS, BACKEND, {"status": status}, subresource="status")

    declare(served, [condition("Ready", "False", "ChangeHeldBack")])
    call(served, hold_narrower_filter)
    return "KeystoneIdentityBackend", BACKEND.name, "-n", BACKEND.namespace, "--kubeconfig", served.kubeconfig


@pytest.mark.parametrize(
    ("command", "status"), [("status", 1), ("tree", 0), ("force-rollout --dry-run", 0), ("wait --timeout 1s", 1)]
)
def test_last_line(moorage, arguments, command, status):
    done = moorage(*command.split(), *arguments)

    assert done.stderr.splitlines()[-1].startswith(REMAINS)
    assert done.returncode == status


def test_json_output_stays_readable(moorage, arguments):
    (state,) = json.loads(moorage("status", "-o", "json", *arguments).stdout)

    assert state["remainingAccess"].startswith(REMAINS)
