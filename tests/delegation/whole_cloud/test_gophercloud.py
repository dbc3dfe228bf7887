"""An unmodified gophercloud program uses Nova, Neutron, Cinder and Glance with a service account's token alone."""

import json
import os
import signal
from contextlib import contextmanager

import grpc
import pytest
from tests.delegation.whole_cloud.cinder_csi import csi_controller, failed_start
from tests.delegation.whole_cloud.deployment import reconfigured
from tests.delegation.whole_cloud.workloads import (
    AGENT,
    ClientError,
    Workload,
    WorkloadCloud,
    gophercloud,
    sidecar,
    write_token,
)
from tests.delegation.workloads.existing_conf import convert
from tests.real.certificates import signing_pair
from tests.real.cloud.services import merge
from tests.real.delegation.cloud import running_cloud
from tests.real.keystone import PASSWORD
from tests.real.kubernetes import kubernetes
from tests.real.service_accounts import ServiceAccount

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(1800)]

PODS = ("first", "second")
"""The audit log shows which of two tokens a login used, because each is bound to its own pod."""


@pytest.fixture(scope="module")
def whole(tmp_path_factory):
    folder = tmp_path_factory.mktemp("whole")
    with running_cloud(folder / "keystone") as keystone, WorkloadCloud(folder, keystone).servers() as cloud:
        cloud.accept_workloads()
        yield cloud


@pytest.fixture(scope="module")
def account(tmp_path_factory):
    folder = tmp_path_factory.mktemp("kubernetes")
    with kubernetes(folder, controllers="", signing_keys=(signing_pair(folder, "sa", "RS256"),)) as cluster:
        account = ServiceAccount(cluster)
        for pod in PODS:
            account.create_pod(pod)
        yield account


@pytest.fixture
def workload(whole, account):
    return Workload(whole, account)


@contextmanager
def direct(workload, token_file):
    with gophercloud(workload.variables(token_file.read_text())) as client:
        yield client


@contextmanager
def inside_agent(workload, token_file):
    with gophercloud({}, wrapper=(*AGENT, workload.url, "--token-file", token_file, "--")) as client:
        yield client


@contextmanager
def beside_agent(workload, token_file):
    with sidecar(workload, token_file) as clouds_file:
        variables = {"HOME": str(token_file.parent), "OS_CLOUD": "workload", "OS_CLIENT_CONFIG_FILE": str(clouds_file)}
        with gophercloud(variables) as client:
            yield client


@contextmanager
def paused(whole, program):
    pid = whole.services.processes[program].pid
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def ports(workload):
    return workload.whole.call(workload.grantor, "GET", "neutron", "/v2.0/ports")["ports"]


@pytest.mark.parametrize(
    ("start", "later_pod"), [(direct, "first"), (inside_agent, "second"), (beside_agent, "second")]
)
def test_one_process_works_across_expiry_until_revocation(whole, workload, tmp_path, start, later_pod):
    with start(workload, write_token(workload, tmp_path, "first")) as client:
        port_id = client("create-port", whole.network_id)
        assert set(workload.login_pods()) == {"first"}

        write_token(workload, tmp_path, "second")
        earlier_logins = workload.outlive_access_token()
        server_id = client("create-server", "1", whole.image_id, port_id)
        assert set(workload.login_pods()[earlier_logins:]) == {later_pod}
        assert client.settled_status("server", server_id) == "ACTIVE"

        earlier_logins = workload.outlive_access_token()
        volume_id = client("create-volume", whole.image_id)
        assert set(workload.login_pods()[earlier_logins:]) == {later_pod}
        assert client.settled_status("volume", volume_id) == "available"

        client("attach", server_id, volume_id)
        assert client.settled_status("volume", volume_id) == "in-use"

        workload.revoke()
        workload.outlive_access_token()
        for command in (("create-port", whole.network_id), ("server-status", server_id), ("volume-status", volume_id)):
            with pytest.raises(ClientError, match=r"Unable to re-authenticate.* 401 "):
                client(*command)

    grantor = workload.grantor
    server = whole.call(grantor, "GET", "nova", f"/servers/{server_id}")["server"]
    assert (server["user_id"], server["tenant_id"]) == (grantor.id, grantor.project_id)
    assert [volume["id"] for volume in server["os-extended-volumes:volumes_attached"]] == [volume_id]
    assert [(port["id"], port["device_id"]) for port in ports(workload)] == [(port_id, server_id)]


def test_existing_cinder_csi_moves_to_a_grant_and_back(whole, workload, tmp_path):
    grantor = workload.grantor
    volume_id = whole.call(grantor, "POST", "cinder", "/volumes", {"volume": {"size": 1}})["volume"]["id"].encode()
    auth_url = f"auth-url = {whole.cloud.url}\n"
    existing = (
        f"[Global]\n{auth_url}username = {grantor.name}\npassword = {PASSWORD}\ndomain-name = Default\n"
        f"tenant-id = {grantor.project_id}\nregion = RegionOne\n[BlockStorage]\nignore-volume-az = true"
    )

    with sidecar(workload, write_token(workload, tmp_path, "first")) as clouds_file:
        converted = convert(existing, tmp_path).replace("/run/openstack/clouds.yaml", str(clouds_file))
        conf = tmp_path / "cloud.conf"

        conf.write_text(converted + auth_url)
        assert "Could not find Application Credential: workload." in failed_start(conf)

        conf.write_text(converted)
        with csi_controller(conf) as csi:
            assert volume_id in csi.list_volumes()

            workload.revoke()
            workload.outlive_access_token()
            with pytest.raises(grpc.RpcError, match="401"):
                csi.list_volumes()

    with csi_controller(tmp_path / "old.conf") as csi:
        assert volume_id in csi.list_volumes()


def test_member_tries_each_api_without_spiffe(whole, workload, tmp_path):
    token_file = write_token(workload, tmp_path, "first")
    check = f"openstack --os-cloud grantor service grant check --workload csi --token-file {token_file}"
    running_apis = {"cinder", "glance", "neutron", "nova"}

    lines = whole.run(f"{check} --skip heat", status=1).splitlines()
    assert {f"ok: {name} in RegionOne" for name in running_apis} <= set(lines)
    assert [line.split()[1] for line in lines if line.startswith("failed")] == ["barbican"]  # it is not started

    output = whole.run("moorage delegation check-services --os-cloud grantor --skip heat --skip barbican -o json")
    assert {row["service"] for row in json.loads(output) if row["result"] == "ok"} == running_apis
    assert "check-services" not in whole.run("openstack --os-cloud grantor service grant list")


def check_services(whole, status=0):
    member = whole.cloud.user("member")
    whole.add_cloud("member", auth=whole.account(member.name, project_id=member.project_id))

    command = "moorage delegation check-services --os-cloud member --skip heat --skip barbican -o json"
    return json.loads(whole.run(command, status=status))


def test_check_blames_a_ceiling_without_reader(whole):
    def restart(roles):
        whole.stop_delegation()
        merge(whole.config, {"workloads": {"max_roles": roles}})
        whole.start_delegation()

    restart("member")
    try:
        faults = [row for row in check_services(whole, status=1) if row["fix"]]
    finally:
        restart("member, reader")

    assert {"neutron", "nova"} <= {row["service"] for row in faults}
    assert all("--add-max-role reader" in row["fix"] for row in faults)


def test_check_warns_about_an_api_that_does_not_know_its_type(whole):
    with reconfigured(whole, "nova", {"delegation_auth": {"service_types": "image"}}):
        [row] = [row for row in check_services(whole) if row["warning"]]

    assert (row["service"], row["result"]) == ("nova", "ok")
    assert "Add compute and its aliases to service_types" in row["warning"]


def test_a_build_outlasts_the_access_token(whole, workload, tmp_path):
    """nova-compute passes the expired token on to Neutron, together with its own service token."""
    with direct(workload, write_token(workload, tmp_path, "first")) as client:
        port_id = client("create-port", whole.network_id)

        with paused(whole, "nova-compute"):
            server_id = client("create-server", "1", whole.image_id, port_id)
            workload.outlive_access_token()
            assert [port["device_id"] for port in ports(workload)] == [""]

        assert client.settled_status("server", server_id) == "ACTIVE"
        assert [port["device_id"] for port in ports(workload)] == [server_id]
