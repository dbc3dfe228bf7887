"""Real APIs see, log and limit who acts for a user, and a cluster's controllers work with limited grants."""

import json
import re
from textwrap import dedent

import grpc
import pytest
from tests.delegation.whole_cloud.cinder_csi import csi_controller
from tests.delegation.whole_cloud.cloud_controller import cloud_conf, cloud_controller
from tests.delegation.whole_cloud.cluster_cloud import cluster_cloud
from tests.delegation.whole_cloud.stacks import Stack, wait_for
from tests.delegation.whole_cloud.workloads import Workload
from tests.real.delegation.deployment import HEAT
from tests.real.environments import ROOT
from tests.real.kubectl import MATCHING, Kubectl
from tests.real.kubernetes import kubernetes
from tests.real.service_accounts import ServiceAccount

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(1800)]

RELEASE_0_5_0 = "3939256"
BALANCERS = "/v2/lbaas/loadbalancers"
LISTS = {"cinder": "/volumes", "nova": "/servers", "magnum": "/clusters", "octavia": BALANCERS}
ONLY_CINDER = {"cinder": 200, "nova": 401, "magnum": 401, "octavia": 401}


@pytest.fixture(scope="module")
def whole(tmp_path_factory):
    with cluster_cloud(tmp_path_factory.mktemp("whole")) as cloud:
        yield cloud


@pytest.fixture(scope="module")
def account(whole):
    # The namespace has no default route, from which kube-apiserver would take its address.
    with kubernetes(whole.folder / "kubernetes", controllers="", extra=("--advertise-address=127.0.0.1",)) as cluster:
        yield ServiceAccount(cluster)


@pytest.fixture
def kubectl(account):
    kubectl = Kubectl(account.cluster.kubeconfig, account.cluster.folder, program=MATCHING)
    yield kubectl
    kubectl("delete", "nodes", "--all")


@pytest.fixture
def guides_rule(whole):
    """Nova reloads its policy file when that changes."""
    [rule] = re.findall(r"```yaml\n(.*?) *```", (ROOT / "docs/delegation/actors.md").read_text(), re.DOTALL)
    whole.nova_policy.write_text(dedent(rule))
    yield
    whole.nova_policy.write_text("{}")


def delete(whole, user, server_id, token=""):
    return whole.send(user, "DELETE", "nova", f"/servers/{server_id}", token=token)


def force_delete(whole, user, server_id, token=""):
    return whole.send(user, "POST", "nova", f"/servers/{server_id}/action", {"forceDelete": None}, token)


def nova_log(whole):
    return whole.services.processes["nova"].log.read_text()


def logged_actors(whole, **fields):
    """The filter's lines in Nova's log that have these fields."""
    lines = [line[line.index("actor=") :] for line in nova_log(whole).splitlines() if " moorage_auth.actor " in line]
    entries = [dict(word.split("=") for word in line.split()) for line in lines]
    return [entry for entry in entries if fields.items() <= entry.items()]


def list_statuses(workload, token):
    send = workload.whole.send
    return {api: send(workload.grantor, "GET", api, path, token=token).status_code for api, path in LISTS.items()}


def add_node(kubectl, **fields):
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "node"}, **fields}
    kubectl("create", "--validate=false", "--filename=-", given=json.dumps(node))


@pytest.mark.parametrize("deletion", [delete, force_delete])
def test_workload_deletes_a_server_without_the_rule(whole, account, deletion):
    workload = Workload(whole, account)
    member = workload.grantor

    assert deletion(whole, member, whole.create_server(member), workload.access_token()).ok
    wait_for(lambda: not whole.server_states(member), "the server is deleted")


@pytest.mark.usefixtures("guides_rule")
@pytest.mark.parametrize("deletion", [delete, force_delete])
def test_rule_refuses_a_workload_and_allows_its_grantor(whole, account, deletion):
    workload = Workload(whole, account)
    member = workload.grantor
    server_id = whole.create_server(member)
    token = workload.access_token()

    refused = deletion(whole, member, server_id, token)
    assert refused.status_code == 403, refused.text
    assert whole.call(member, "GET", "nova", f"/servers/{server_id}", token=token)["server"]["status"] == "ACTIVE"

    [entry] = logged_actors(whole, request=refused.headers["X-OpenStack-Request-ID"])
    assert entry["actor"] == f"{member.project_id}/{workload.name}"
    assert (entry["grant"], entry["user"], entry["status"]) == (workload.grant["id"], member.id, "403")
    assert token not in nova_log(whole)

    allowed = deletion(whole, member, server_id)
    assert allowed.ok, allowed.text
    wait_for(lambda: not whole.server_states(member), "the server is deleted")
    assert not logged_actors(whole, request=allowed.headers["X-OpenStack-Request-ID"])


@pytest.mark.usefixtures("guides_rule")
def test_rule_allows_heat(whole):
    """The webhook has no token, so Heat deletes with its grant. Deleting the stack would use the member's token."""
    member = whole.cloud.user("member")
    stack = Stack(whole, member, "plain-server", parent="shrinking-group")
    assert whole.credentials(member) == ["grant"]
    assert whole.server_states(member) == ["ACTIVE"]

    stack.signal().raise_for_status()
    wait_for(lambda: not whole.server_states(member), "the server is deleted")

    [grant] = whole.grants(member)
    [entry] = logged_actors(whole, user=member.id, method="DELETE")
    assert (entry["actor"], entry["grant"], entry["status"]) == (HEAT, grant["id"], "204")


def test_grant_for_volumes_works_only_at_cinder(whole, account):
    limited = Workload(whole, account, ["block-storage"])
    unlimited = Workload(whole, account)

    assert list_statuses(limited, limited.access_token()) == ONLY_CINDER
    assert list_statuses(unlimited, unlimited.access_token()) == dict.fromkeys(LISTS, 200)


def test_older_node_does_not_widen_a_limited_grant(whole, account, tmp_path):
    limited = Workload(whole, account, ["block-storage"])
    unlimited = Workload(whole, account)
    earlier_token = limited.access_token()

    with whole.delegation_release(RELEASE_0_5_0, tmp_path):
        assert limited.log_in().status_code == 401
        assert list_statuses(unlimited, unlimited.access_token()) == dict.fromkeys(LISTS, 200)

        statuses = list_statuses(limited, earlier_token)
        assert (statuses["nova"], statuses["magnum"]) == (401, 401)

    assert list_statuses(limited, limited.access_token()) == ONLY_CINDER


def test_cloud_controller_creates_and_deletes_a_balancer(whole, account, kubectl, tmp_path):
    workload = Workload(whole, account, ["load-balancer", "network"])
    add_node(kubectl, status={"addresses": [{"type": "InternalIP", "address": "192.0.2.9"}]})

    def service(field):
        whole.finish_octavia_work()
        return kubectl("get", "service/web", "--ignore-not-found", f"--output=jsonpath={{{field}}}")

    def balancers():
        return whole.call(workload.grantor, "GET", "octavia", BALANCERS)["loadbalancers"]

    with cloud_controller(workload, tmp_path, "service"):
        kubectl("create", "service", "loadbalancer", "web", "--tcp=80")
        wait_for(lambda: service(".status.loadBalancer.ingress"), "the Service has an address")

        [balancer] = balancers()
        assert service(".status.loadBalancer.ingress[0].ip") == balancer["vip_address"]
        assert (len(balancer["listeners"]), len(balancer["pools"])) == (1, 1)

        kubectl("delete", "service/web", "--wait=false")
        wait_for(lambda: not service(".metadata.name"), "the controller has removed its finalizer")

    assert not balancers()
    assert list_statuses(workload, workload.access_token())["nova"] == 401


def test_octavia_needs_neutron(whole, account):
    workload = Workload(whole, account, ["load-balancer"])
    body = {"loadbalancer": {"vip_network_id": whole.network_id}}

    assert whole.send(workload.grantor, "POST", "octavia", BALANCERS, body, workload.access_token()).status_code == 400
    assert whole.send(workload.grantor, "POST", "octavia", BALANCERS, body).status_code == 201


def test_cloud_controller_initializes_a_node(whole, account, kubectl, tmp_path):
    workload = Workload(whole, account, ["compute", "load-balancer", "network"])
    server_id = whole.create_server(workload.grantor)
    taint = {"key": "node.cloudprovider.kubernetes.io/uninitialized", "effect": "NoSchedule"}
    add_node(kubectl, spec={"taints": [taint]})

    def provider_id():
        return kubectl("get", "node/node", "--output=jsonpath={.spec.providerID}")

    with cloud_controller(workload, tmp_path, "cloud-node"):
        wait_for(provider_id, "the node is initialized")

    assert provider_id() == f"openstack:///{server_id}"


def volumes(workload):
    listed = workload.whole.call(workload.grantor, "GET", "cinder", "/volumes/detail")["volumes"]
    return {volume["id"]: volume["status"] for volume in listed}


def create_volume(workload, csi):
    csi.create("data")
    wait_for(lambda: "available" in volumes(workload).values(), "the volume is available")

    [volume_id] = volumes(workload)
    return volume_id


def test_cinder_csi_manages_a_volume(whole, account, tmp_path):
    workload = Workload(whole, account, ["block-storage", "compute", "network"])
    server_id = whole.create_server(workload.grantor)

    with cloud_conf(workload, tmp_path) as conf, csi_controller(conf) as csi:
        volume_id = create_volume(workload, csi)

        csi.attach(volume_id, server_id)
        assert volumes(workload) == {volume_id: "in-use"}

        csi.detach(volume_id, server_id)
        csi.delete(volume_id)
        wait_for(lambda: not volumes(workload), "the volume is deleted")


@pytest.mark.parametrize("services", [["block-storage"], ["block-storage", "compute"]], ids="+".join)
def test_cinder_csi_cannot_attach_with_fewer_services(whole, account, tmp_path, services):
    """It reads the server first, for which Nova requests the security groups from Neutron."""
    workload = Workload(whole, account, services)
    server_id = whole.create_server(workload.grantor)

    with cloud_conf(workload, tmp_path) as conf, csi_controller(conf) as csi:
        volume_id = create_volume(workload, csi)

        with pytest.raises(grpc.RpcError, match=r"GetInstanceByID failed.* 401 "):
            csi.attach(volume_id, server_id)
