"""Ready names the cause when a real control plane refuses a pod or cannot bind its claim. No kubelet runs."""

import json
import sys

import pytest
import yaml
from tests.e2e.kubernetes.cluster import _install, _token
from tests.openstack.rendered_examples import AFFINITY, EXAMPLES, PLACEMENT, children, pod_specs
from tests.real.kubectl import MATCHING, Kubectl
from tests.real.kubernetes import CONTROLLERS, kubernetes, write_kubeconfig
from tests.real.ports import free_port
from tests.real.process import Command, poll, running

from moorage.app.resources.status import state_of

pytestmark = [pytest.mark.conformance, pytest.mark.acceptance, pytest.mark.timeout(300)]
WORKLOAD_CONTROLLERS = ",".join(
    f"{name}-controller"
    for name in ("job", "deployment", "replicaset", "statefulset", "resourcequota", "persistentvolume-binder")
)
ROOMY = dict.fromkeys(("requests.cpu", "limits.cpu"), "99") | dict.fromkeys(
    ("requests.memory", "limits.memory"), "99Gi"
)


@pytest.fixture(scope="module")
def namespace(tmp_path_factory):
    """Create namespaces under Pod Security `restricted` and a quota, with the operator running on its own role."""
    folder = tmp_path_factory.mktemp("refusals")
    with kubernetes(folder, extra=("--allow-privileged",), controllers=f"{CONTROLLERS},{WORKLOAD_CONTROLLERS}") as api:
        system = Kubectl(api.kubeconfig, folder, "moorage-system", MATCHING)
        _install(system)
        system("delete", "mutatingwebhookconfigurations,validatingwebhookconfigurations", "--all")
        kubeconfig = write_kubeconfig(folder / "operator.kubeconfig", api.url, _token(system)[0])
        argv = [sys.executable, "-m", "moorage.cli", "run", "--kubeconfig", str(kubeconfig), "--no-webhooks"]
        argv += ["--no-leader-elect", "--cluster-domain=k8s.invalid"]
        argv += [f"--{name}-bind=[127.0.0.1]:{free_port()}" for name in ("metrics", "health")]

        def create(name, level="restricted", **hard):
            kubectl = Kubectl(api.kubeconfig, folder, name, MATCHING)
            kubectl("create", "namespace", name)
            kubectl("label", "namespace", name, f"pod-security.kubernetes.io/enforce={level}")
            kubectl("create", "quota", "compute", "--hard", ",".join(f"{k}={v}" for k, v in (ROOMY | hard).items()))
            poll(lambda: kubectl("get", "quota", "compute", "-o", "jsonpath={.status.used}"), what="the quota's usage")
            return kubectl

        with running(Command("operator", argv, folder)):
            yield create


def apply(kubectl, *paths, **spec):
    """Apply example files, with `spec` laid over that of the last resource."""
    documents = [item for path in paths for item in yaml.safe_load_all((EXAMPLES / path).read_text())]
    documents = [item for item in documents if item["kind"] != "Namespace"]
    for item in documents:
        del item["metadata"]["namespace"]
    documents[-1]["spec"] |= spec
    kubectl("apply", "-f", "-", given=yaml.safe_dump_all(documents))


def wait_for(kubectl, kind, *fragments):
    """Return the reason once both the Ready condition and `moorage status` contain the fragments."""
    seen = set()

    def reason():
        [obj] = json.loads(kubectl("get", kind, "-o", "json"))["items"]
        state = state_of(obj)
        ready = "".join(item["message"] for item in state.conditions if item["type"] == "Ready")
        if state.message not in seen:
            seen.add(state.message)
            print(state.reason, state.message)
        return all(text in ready and text in state.message for text in fragments) and state.reason

    poll(reason, what=f"{fragments} in the status of the {kind}", limit=45)
    return reason()


@pytest.fixture(scope="module")
def stuck(namespace):
    """Apply all resources at once, so that their waits overlap."""
    small = {"limits.memory": "300Mi"}
    found = {name: namespace(name, **small) for name in ("keystone", "cinder", "deployment")}
    found |= {name: namespace(name) for name in ("claim", "security")}
    for name in ("keystone", "claim"):
        apply(found[name], "keystone-ldap/10-secrets.yaml", "keystone-ldap/20-keystone.yaml")
    apply(found["cinder"], "cinder/10-secrets.yaml", "cinder/40-cinder.yaml")
    apply(found["deployment"], "pocketid-deployed/10-instance.yaml")
    unsafe = {"deploymentType": "StatefulSet", "containerSecurityContext": {"allowPrivilegeEscalation": True}}
    apply(found["security"], "pocketid-deployed/10-instance.yaml", **unsafe)
    return found


@pytest.mark.parametrize(
    ("name", "kind", "reason", "fragment"),
    [
        ("cinder", "cinder", "DBSyncInProgress", "cannot create a pod: exceeded quota: compute"),
        ("deployment", "pocketidinstance", "Progressing", "exceeded quota: compute"),
        ("security", "pocketidinstance", "Progressing", 'cannot create a pod: violates PodSecurity "restricted'),
        ("claim", "keystone", "DBSyncInProgress", 'PersistentVolumeClaim "keystone-data" is unbound: no persistent'),
    ],
)
def test_the_status_names_the_cause(stuck, name, kind, reason, fragment):
    assert wait_for(stuck[name], kind, fragment) == reason


def test_a_job_that_the_quota_refuses_starts_once_its_resources_fit(stuck):
    kubectl = stuck["keystone"]
    assert wait_for(kubectl, "keystone", "keystone-db-check", "exceeded quota: compute") == "DBSyncInProgress"
    resources = {"limits": {"cpu": "1", "memory": "256Mi"}}
    kubectl(
        "patch",
        "keystone",
        "keystone",
        "--type=merge",
        "-p",
        json.dumps({"spec": {"deployment": {"resources": resources}}}),
    )
    poll(lambda: kubectl("get", "pods", "-o", "name"), what="the Job's pod", limit=45)


def test_every_rendered_pod_passes_the_quota_and_only_the_nfs_mount_needs_privileges(namespace):
    restricted, privileged = namespace("restricted"), namespace("privileged", "privileged")
    for _, spec in pod_specs(children({**PLACEMENT, "affinity": AFFINITY})):
        mounts = any(item["name"] == "mount" for item in spec.get("initContainers", ()))
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "pod"}, "spec": spec}
        created = (privileged if mounts else restricted)("create", "--dry-run=server", "-f", "-", given=json.dumps(pod))
        assert "pod/pod created" in created
