"""The guide's pod, whose client logs in through the agent's image with a token from the kubelet."""

import contextlib
import json
from pathlib import Path

import pytest
import yaml
from tests.cluster.clients import ADMIN_PROJECT
from tests.cluster.cluster import SYSTEM, eventually
from tests.cluster.delegation import GUIDE, HOST, WORKLOAD
from tests.docs.commands import blocks

from moorage.delegation.audit.reader import details

NAMESPACE = "moorage-test-agent"
POD = "backup"
AGENT = "openstack-login"
CLIENT_USER = 1001

# Clients read their settings only once, so every login uses the copy from the container's start.
START = 'cp "$OS_CLIENT_CONFIG_FILE" /tmp/clouds.yaml || exit; trap exit TERM; sleep infinity & wait'
LOG_IN = """
import json, os, yaml
from keystoneauth1 import exceptions, loading, session

with open("/tmp/clouds.yaml") as file:
    cloud = yaml.safe_load(file)["clouds"][os.environ["OS_CLOUD"]]
plugin = loading.get_plugin_loader(cloud["auth_type"]).load_from_options(**cloud["auth"])

try:
    access = plugin.get_access(session.Session(verify=cloud["cacert"]))
    print(json.dumps({"uid": os.getuid(), "project": access.project_id, "roles": sorted(access.role_names)}))
except exceptions.HttpError as error:
    print(json.dumps({"status": error.http_status}))
"""


@pytest.fixture(scope="module")
def service_pod(cluster, delegation):
    """One replica on SQLite, without SPIFFE. The agent demands HTTPS."""
    config = {
        "oauth2": {"public_endpoint": f"https://{HOST}:8443"},
        "interface_public": {"cert_file": "server.pem", "key_file": "server.key"},
        "keystone": {"auth_url": "http://keystone.openstack.svc:5000/v3", "timeout": 30},
        "workloads": {"max_roles": ["member", "reader"]},
    }
    delegation.public_scheme = "https"
    delegation.store_files()
    cluster.write_values(delegationService={"enabled": True, "config": config})
    assert "ok: Keystone account" in cluster.follow("3. Create the store and start", GUIDE)

    [pod] = cluster.settle(SYSTEM, WORKLOAD)
    yield pod

    cluster.upgrade()
    cluster.delete(SYSTEM, "persistentvolumeclaims", "--all")  # a later run has another master key


@pytest.fixture
def grant(delegation, service_pod):
    return delegation.grant_to_service_account(NAMESPACE, POD)


@pytest.fixture
def pod(cluster, delegation, grant):
    """Keystone's image serves as the client, because it has keystoneauth."""
    [keystone] = cluster.example("keystone-ldap/20-keystone.yaml")
    [manifest] = blocks("docs/delegation/clusters.md", "2. Add the sidecar", "yaml")
    manifest = manifest.replace("WORKLOAD_URL", grant["links"]["workload"])
    manifest = manifest.replace("REGISTRY", cluster.registry)
    manifest = manifest.replace("CLIENT_IMAGE", "'{repository}:{tag}'".format_map(keystone["spec"]["image"]))

    account, pod = yaml.safe_load_all(manifest)
    add_private_ca(pod["spec"])
    add_client_command(pod["spec"])

    cluster.create_namespace(NAMESPACE, quota=None)
    cluster.store_secret(NAMESPACE, "cloud-ca", **{"ca.pem": Path(delegation.ca_file).read_text()})
    cluster.apply(NAMESPACE, account, pod)
    cluster.kubectl("--namespace", NAMESPACE, "wait", f"pod/{POD}", "--for", "condition=Ready", "--timeout", "3m")
    yield cluster.get(NAMESPACE, f"pod/{POD}")

    cluster.delete(NAMESPACE, "namespace", NAMESPACE)


def add_private_ca(spec):
    [agent] = spec["initContainers"]
    agent["env"] = [{"name": "OS_CACERT", "value": "/etc/cloud-ca/ca.pem"}]
    agent["volumeMounts"].append({"name": "cloud-ca", "mountPath": "/etc/cloud-ca"})
    spec["volumes"].append({"name": "cloud-ca", "secret": {"secretName": "cloud-ca"}})


def add_client_command(spec):
    [agent] = spec["initContainers"]
    [client] = spec["containers"]
    user = {"runAsUser": CLIENT_USER, "runAsGroup": CLIENT_USER, "readOnlyRootFilesystem": False}
    client["securityContext"] = agent["securityContext"] | user
    client["command"] = ["sh", "-c", START]


def execute(cluster, container, *command):
    return cluster.kubectl("--namespace", NAMESPACE, "exec", POD, "--container", container, "--", *command)


def log_in(cluster):
    return json.loads(execute(cluster, "client", "python3", "-c", LOG_IN))


def restarts(cluster):
    """The restart count of each container that has started."""
    status = cluster.get(NAMESPACE, f"pod/{POD}")["status"]
    containers = status["initContainerStatuses"] + status["containerStatuses"]
    return {container["name"]: container["restartCount"] for container in containers if container["started"]}


def test_a_pod_logs_in_across_a_restart_until_its_grant_is_deleted(cluster, delegation, service_pod, grant, pod):
    _, grantor = delegation.keystone.login(scope=ADMIN_PROJECT)
    granted = {"uid": CLIENT_USER, "project": grantor["project"]["id"], "roles": ["actor:workload", "member", "reader"]}
    assert log_in(cluster) == granted

    events = json.loads(delegation.command(service_pod, "audit", "--grant", grant["id"], "-o", "json"))
    [login] = [event for event in events if event["name"] == "service_grant.redeem"]
    assert details(login)["workload_token"]["pod_uid"] == pod["metadata"]["uid"]

    # The container's end can also kill this shell, which kubectl reports as a failure.
    with contextlib.suppress(AssertionError):
        execute(cluster, AGENT, "sh", "-c", "kill 1")
    eventually(lambda: restarts(cluster) == {AGENT: 1, "client": 0}, 120)
    assert eventually(lambda: log_in(cluster), 60) == granted  # the probe passes before the new agent listens

    delegation.revoke(grant["id"])
    assert log_in(cluster) == {"status": 401}
    assert "the cloud refused the token" in cluster.kubectl("--namespace", NAMESPACE, "logs", POD, "--container", AGENT)
