"""Resources, node placement and the cluster's domain in everything that the examples render."""

import copy

import pytest
from tests.keystone.folders import CASES
from tests.keystone.service import given
from tests.openstack.rendered_examples import AFFINITY, NODES, PLACEMENT, TERM, children, linted, pod_specs

from moorage.cinder.types.service import parse_cinder
from moorage.core import cluster_domain
from moorage.core.secret import SecretText
from moorage.keystone.service.manifests import children as manifests
from moorage.keystone.service.render import desired_state
from moorage.node.pods.environment import PodContext, environment
from moorage.openstack.workloads.jobs import JobReasons, next_step
from moorage.openstack.workloads.placement import PREFERRED, REQUIRED
from moorage.pocketid.instance.workload.pods import Keys, server_container, template
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.runtime.children import Remove
from moorage.runtime.drift import contains
from moorage.runtime.serving import parse_bind
from moorage.runtime.webhook.server import WebhookLocation


def containers(objects):
    return [item for _, pod in pod_specs(objects) for item in (*pod.get("initContainers", ()), *pod["containers"])]


def findings(severity, **specs):
    found = linted("cinder/[134]*.yaml", **specs).findings
    return [item for item in found if item.severity == severity]


def test_every_container_has_requests_and_limits():
    found = containers(children())
    assert {"keystone-manage", "federation-proxy", "cinder-manage", "monitor", "mount"} <= {c["name"] for c in found}
    for container in found:
        assert [set(container["resources"][block]) for block in ("requests", "limits")] == [{"cpu", "memory"}] * 2


def test_sidecar_resources_can_be_set():
    resources = {"limits": {"memory": "99Mi"}}
    found = containers(children(volume={"sidecarResources": resources}))
    assert {item["name"] for item in found if item["resources"] == resources} == {"monitor", "mount"}
    found = containers(children(federation={"proxyResources": resources}))
    assert {item["name"] for item in found if item["resources"] == resources} == {"federation-proxy"}


def test_spreading_needs_no_zone_label_and_counts_only_current_replicas():
    pods = [pod for kind, pod in pod_specs(children()) if kind == "Deployment"]
    assert len(pods) > 3
    for pod in pods:
        [hosts] = pod["topologySpreadConstraints"]
        [zones] = [item["podAffinityTerm"] for item in pod["affinity"]["podAntiAffinity"][PREFERRED]]
        assert (hosts["topologyKey"], hosts["whenUnsatisfiable"]) == ("kubernetes.io/hostname", "ScheduleAnyway")
        assert zones["topologyKey"] == "topology.kubernetes.io/zone"
        assert hosts["matchLabelKeys"] == zones["matchLabelKeys"] == ["pod-template-hash"]


def test_an_empty_list_turns_spreading_off():
    for _, pod in pod_specs(children({"topologySpreadConstraints": []})):
        assert not pod.get("topologySpreadConstraints")
        assert PREFERRED not in pod.get("affinity", {}).get("podAntiAffinity", {})


def test_a_field_that_older_api_servers_drop_is_not_drift():
    desired = next(pod for kind, pod in pod_specs(children()) if kind == "Deployment")
    stored = copy.deepcopy(desired)
    del stored["affinity"]["podAntiAffinity"][PREFERRED][0]["podAffinityTerm"]["matchLabelKeys"]
    assert contains(stored, desired)


def test_placement_reaches_every_pod_but_jobs_omit_anti_affinity():
    pods = list(pod_specs(children({**PLACEMENT, "affinity": AFFINITY})))
    assert {kind for kind, _ in pods} == {"Deployment", "Job", "CronJob"}
    for kind, pod in pods:
        assert {name: pod[name] for name in PLACEMENT} == PLACEMENT
        assert pod["affinity"]["nodeAffinity"] == NODES
        repelled = pod["affinity"].get("podAntiAffinity", {}).get(REQUIRED, ())
        assert (TERM in repelled) == (kind == "Deployment")
        # An embedded database adds its own term.
        has_claim = any("persistentVolumeClaim" in volume for volume in pod["volumes"])
        first, *more = pod["affinity"]["podAffinity"][REQUIRED]
        assert (first, len(more)) == (TERM, has_claim)


@pytest.mark.parametrize(
    ("settings", "path"),
    [
        ({"nodeSelector": {"a b": "c"}}, "nodeSelector"),
        ({"nodeSelector": {"a": "b c"}}, "nodeSelector[a]"),
        ({"tolerations": [{"value": "x"}]}, "tolerations[0].key"),
        ({"tolerations": [{"key": "a", "operator": "Exists", "value": "x"}]}, "tolerations[0].value"),
        ({"tolerations": [{"key": "a", "tolerationSeconds": 5}]}, "tolerations[0].effect"),
        ({"affinity": {"podAffinity": {"required": []}}}, "affinity.podAffinity"),
        ({"affinity": {"podAffinity": {REQUIRED: TERM}}}, f"affinity.podAffinity.{REQUIRED}"),
        ({"affinity": {"nodeAffinity": {REQUIRED: []}}}, f"affinity.nodeAffinity.{REQUIRED}.nodeSelectorTerms"),
    ],
)
def test_bad_placement_is_refused(settings, path):
    found = findings("error", Keystone={"deployment": settings}, Cinder={"volume": {"deployment": settings}})
    assert {item.path for item in found} == {f"spec.deployment.{path}", f"spec.volume.deployment.{path}"}


@pytest.mark.parametrize(
    ("processes", "limit", "advice"),
    [(6, None, ""), (7, None, "at most 6"), (7, "1Gi", ""), (1, "64Mi", "limits.memory"), (64, 0, "")],
)
def test_workers_that_exceed_the_memory_limit_get_a_warning(processes, limit, advice):
    deployment = {} if limit is None else {"deployment": {"resources": {"limits": {"memory": limit} if limit else {}}}}
    found = findings("warning", Keystone={"uwsgi": {"processes": processes}, **deployment})
    messages = [item.message for item in found if item.message.startswith("spec.uwsgi.processes: ")]
    assert [text.endswith(advice) for text in messages] == ([True] if advice else [])


def test_cinder_workers_are_compared_with_cinders_default_limit():
    found = findings("warning", Cinder={"api": {"uwsgi": {"processes": 9}}})
    [message] = [item.message for item in found if item.message.startswith("spec.api.uwsgi.processes: ")]
    assert "limit of 1Gi" in message
    assert message.endswith("at most 8")


@pytest.mark.parametrize(
    ("changed", "ready", "cause", "replaced"),
    [(True, 0, "stuck", True), (False, 0, "stuck", False), (True, 1, "an earlier pod failed", False), (True, 0, None, False)],
)  # fmt: skip
def test_new_template_replaces_only_a_stuck_job(changed, ready, cause, replaced):
    live = {**manifests.db_sync(given.keystone(), "config"), "status": {"active": 1, "ready": ready}}
    desired = manifests.db_sync(given.keystone({"deployment": PLACEMENT} if changed else None), "config")
    step = next_step(desired, live, JobReasons("Running", "Failed", 60), given.time(given.NOW), cause)
    assert isinstance(step, Remove) == replaced
    assert replaced or step.after <= 10


@pytest.fixture
def other_domain():
    cluster_domain.configure("k8s.example")
    yield
    cluster_domain.configure(cluster_domain.DEFAULT)


@pytest.mark.usefixtures("other_domain")
def test_generated_names_use_the_cluster_domain():
    case = given.load(CASES / "keystone-service" / "render" / "all-types-on-three-replicas" / "given.yaml")
    proxy_files = repr(desired_state(given.inputs(case)).federation_files.data)
    assert "http://keystone-saml.openstack.svc.k8s.example:5050/" in proxy_files
    assert given.keystone().internal_endpoint == "http://keystone.openstack.svc.k8s.example:5000/v3"
    [declared] = linted("cinder/40-cinder.yaml").admitted
    assert parse_cinder(declared).internal_endpoint == "http://cinder.openstack.svc.k8s.example:8776/v3"
    assert "moorage-webhook.moorage-system.svc.k8s.example" in WebhookLocation().names
    assert cluster_domain.service_of("a.b.svc.k8s.example") == cluster_domain.service_of("a.b.svc") == ("a", "b")
    assert cluster_domain.service_of("a.b.svc.cluster.local") is None


@pytest.mark.parametrize("host", ["10.0.0.1", "fd00::1"])
def test_bind_address_may_have_brackets(host):
    assert parse_bind(f"[{host}]:8080") == (host, 8080)


@pytest.mark.parametrize(("env", "host"), [([], "127.96.0.5"), ([{"name": "HOST", "value": "0.0.0.0"}], "0.0.0.0")])
def test_pocket_id_binds_its_pod_address_unless_overridden(env, host):
    [declared] = linted("pocketid-deployed/10-instance.yaml", PocketIDInstance={"env": env}).admitted
    pod = template(INSTANCE.parse(declared), "pocket-id:v2.17.0", Keys(SecretText("a"), SecretText("b")))
    [variable] = [item for item in server_container(pod)["env"] if item["name"] == "HOST"]
    assert variable["value"] == "0.0.0.0"
    assert environment({"env": [variable]}, PodContext(pod, lambda *_: None, "127.96.0.5")) == {"HOST": host}
