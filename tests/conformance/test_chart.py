"""Test the Helm chart on a real API server, and check that the command runs in the image's locked environment.

The chart is the `deploy` directory. Its CRDs, RBAC and webhooks are the files that `moorage crds` prints, so they
cannot differ.
"""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from tests.examples import EXAMPLES
from tests.real.http_probe import probe
from tests.real.kubectl import Kubectl, programs
from tests.real.kubernetes import BIN, VERSION, Kubernetes, built, kubernetes, write_kubeconfig
from tests.real.ports import free_port
from tests.real.process import Command, running

from moorage import __version__
from moorage.app.systems import KINDS, SYSTEMS
from moorage.delegation.config import load_config
from moorage.runtime.install import rules

pytestmark = [pytest.mark.conformance, pytest.mark.timeout(600)]
ROOT = Path(__file__).parents[2]
CHART = ROOT / "deploy"
HELM = BIN.parents[1] / "helm-3.19.0" / "bin" / "helm"
NAMESPACE = "moorage-system"
EVERYTHING = (
    "webhooks.certManagerIssuer=ca",
    "kinds={Keystone,PocketIDInstance}",
    "watchNamespace=openstack",
    "federationMetadataAllowCIDRs={10.0.0.0/8,fd00::/8}",
    "monitoring.podMonitor=true",
    "monitoring.alertRules=true",
    "podLabels.team=cloud",
    "podAnnotations.note=hello",
    "imagePullSecrets[0].name=pull",
    "priorityClassName=system-cluster-critical",
    "image.digest=sha256:" + "a" * 64,
    "env[0].name=HTTPS_PROXY",
    "env[0].value=http://proxy.example:3128",
    "clusterDomain=cloud.example",
    "image.repository=images.example.com:5000/moorage",
    "clustersNamespaceAccess=true",
    "affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[0].key=a",
    "affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[0].operator=Exists",
    "tolerations[0].operator=Exists",
)
DELEGATION = (
    "delegationService.enabled=true",
    "delegationService.config.oauth2.public_endpoint=https://delegation.example.com",
    "delegationService.config.oauth2.internal_endpoint=https://internal.example.com",
    "delegationService.config.keystone.auth_url=https://keystone.example.com/v3",
    "delegationService.config.spiffe.trust_domain=example.com",
    "delegationService.config.spiffe.workload_api_socket=unix:///spiffe/agent.sock",
)
ETCD = (
    "delegationService.replicas=2",
    "delegationService.createStore=true",
    "delegationService.config.storage.backend=etcd",
    "delegationService.config.storage.endpoints={https://a:2379,https://b:2379}",
)
NO_OPERATOR = tuple(f"systems.{name}=false" for name in ("keystone", "cinder", "pocketid", "delegation"))
FOREIGN = ("Certificate", "PodMonitor", "PrometheusRule")


def helm(*words: str, settings: tuple[str, ...] = (), namespace: str = NAMESPACE) -> subprocess.CompletedProcess[str]:
    """Run Helm on the chart, for the Kubernetes version that the tests use."""
    chosen = [word for setting in settings for word in ("--set", setting)]
    argv = [str(built(HELM)), *words, str(CHART), "--namespace", namespace, "--kube-version", VERSION, *chosen]
    return subprocess.run(argv, capture_output=True, text=True, check=False)


def rendered(*settings: str) -> list[Any]:
    """The documents of one release."""
    done = helm("template", "moorage", "--include-crds", settings=settings)
    assert done.returncode == 0, done.stderr
    return [document for document in yaml.safe_load_all(done.stdout) if document]


def container(documents: list[Any]) -> Any:
    """The operator's container."""
    (deployment,) = (item for item in documents if item["kind"] == "Deployment")
    (found,) = deployment["spec"]["template"]["spec"]["containers"]
    return found


@pytest.fixture(scope="module")
def api(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Kubernetes]:
    with kubernetes(tmp_path_factory.mktemp("chart"), controllers="") as found:
        yield found


@pytest.mark.parametrize(
    "settings",
    [(), (*EVERYTHING, *DELEGATION, *ETCD), ("webhooks.enabled=false", "replicas=1")],
    ids=["defaults", "everything", "least"],
)
def test_real_api_server_accepts_everything_that_the_chart_renders(
    api: Kubernetes, tmp_path: Path, settings: tuple[str, ...]
) -> None:
    """Validation is strict, so an unknown field is an error."""
    documents = [item for item in rendered(*settings) if item["kind"] not in FOREIGN]
    kubectl = Kubectl(api.kubeconfig, tmp_path, "", programs()[-1])
    names = (NAMESPACE, "openstack", "c5c3-clusters")
    namespaces = [{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}} for name in names]
    kubectl("apply", "-f", "-", given=yaml.safe_dump_all(namespaces))
    kubectl(
        "apply",
        "--server-side",
        "--force-conflicts",
        "--validate=strict",
        "-f",
        "-",
        given=yaml.safe_dump_all(documents),
    )


def test_chart_contains_the_output_of_moorage_crds() -> None:
    printed = subprocess.run(
        [sys.executable, "-m", "moorage.cli", "crds"], capture_output=True, text=True, check=True
    ).stdout
    expected = [item for item in yaml.safe_load_all(printed) if item["kind"] != "Namespace"]
    found = rendered()
    assert [item for item in expected if item not in found] == []
    assert sorted(item["kind"] for item in found if item not in expected) == [
        "Deployment",
        "PodDisruptionBudget",
        "Service",
    ]


def test_chart_and_image_have_the_package_version() -> None:
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert (chart["version"], chart["appVersion"]) == (__version__, __version__)
    assert container(rendered())["image"] == f"moorage:{__version__}"


def test_every_budget_lets_a_drain_evict_unready_pods():
    budgets = [item for item in rendered(*DELEGATION, *ETCD) if item["kind"] == "PodDisruptionBudget"]
    assert [item["spec"].get("unhealthyPodEvictionPolicy") for item in budgets] == ["AlwaysAllow"] * 2


@pytest.mark.parametrize(("value", "fixed"), [("null", True), ("false", True), ("true", False)])
def test_the_platform_can_assign_the_ids_of_all_pods(value, fixed):
    ids = dict.fromkeys(("runAsUser", "runAsGroup", "fsGroup"), 65532)
    documents = rendered(*DELEGATION, f"platformAssignsUIDs={value}")
    pods = [item["spec"]["template"]["spec"] for item in documents if item["kind"] in ("Deployment", "StatefulSet")]

    assert len(pods) == 2
    for pod in pods:
        context = pod["securityContext"]
        assert {name: context[name] for name in ids if name in context} == (ids if fixed else {})
        assert context["runAsNonRoot"]


@pytest.mark.parametrize(("issuer", "own"), [("", ["tmp"]), ("ca", ["tmp", "webhook"])])
def test_operator_mounts_extra_volumes_beside_its_own(issuer, own):
    documents = rendered(
        f"webhooks.certManagerIssuer={issuer}",
        "extraVolumes[0].name=ca,extraVolumes[0].configMap.name=site-ca",
        "extraVolumeMounts[0].name=ca,extraVolumeMounts[0].mountPath=/etc/moorage/ca",
    )
    [volumes] = (item["spec"]["template"]["spec"]["volumes"] for item in documents if item["kind"] == "Deployment")
    mounts = container(documents)["volumeMounts"]

    assert [item["name"] for item in volumes] == [item["name"] for item in mounts] == [*own, "ca"]
    assert volumes[-1]["configMap"] == {"name": "site-ca"}
    assert mounts[-1]["mountPath"] == "/etc/moorage/ca"


@pytest.mark.parametrize("issuer", [{"kind": "ClusterIssuer"}, {"kind": "StepIssuer", "group": "certmanager.step.sm"}])
def test_certificate_names_its_issuer(issuer):
    settings = (f"webhooks.certManagerIssuer{field.title()}={value}" for field, value in issuer.items())
    documents = rendered("webhooks.certManagerIssuer=ca", *settings)

    [certificate] = (item for item in documents if item["kind"] == "Certificate")
    assert certificate["spec"]["issuerRef"] == {"name": "ca", **issuer}


def test_roles_can_stay_out_of_the_clusters_default_roles():
    default = [item for item in rendered() if item["kind"] == "ClusterRole"]
    separate = [item for item in rendered("aggregateClusterRoles=false") if item["kind"] == "ClusterRole"]

    assert "aggregate-to-" in json.dumps(default)
    assert "aggregate-to-" not in json.dumps(separate)
    assert [role["rules"] for role in separate] == [role["rules"] for role in default]


def test_chart_passes_only_options_that_moorage_run_has() -> None:
    known = subprocess.run(
        [sys.executable, "-m", "moorage.cli", "run", "--help"],
        capture_output=True,
        text=True,
        check=True,
        env=os.environ | {"COLUMNS": "200"},
    ).stdout
    arguments = [*container(rendered(*EVERYTHING))["args"], *container(rendered("webhooks.enabled=false"))["args"]]
    assert [word for word in arguments if word.startswith("--") and word.partition("=")[0] not in known] == []


@pytest.mark.parametrize(
    ("setting", "named"),
    [
        ("replica=3", "'replica' not allowed"), ("replicas=0", "/replicas"), ("kinds={Foo}", "/kinds/0"), ("resync=banana", "/resync"),
        ("image=null", "'image'"), ("webhooks=null", "'webhooks'"), ("image.repository=null", "'repository'"),
        ("podLabels.app\\.kubernetes\\.io/name=x", "'app.kubernetes.io/name'"), ("priorityClassName=a: b", "/priorityClassName"),
        ("systems.nova=true", "'nova' not allowed"), ("systems.cinder=no", "/systems/cinder"), ("clusterDomain=a b", "/clusterDomain"),
        ("resources.limit.memory=1Gi", "'limit' not allowed"), ("resources.limits.memory=1GB", "/resources/limits/memory"),
        ("systems.cinder=false,kinds={Cinder}", "systems.cinder"), (",".join(NO_OPERATOR), "systems: nothing"),
        ("delegationService.enabled=true", "'public_endpoint'"), ("image.repository=host:5000/moorage:1", "/image/repository"),
        ("federationMetadataAllowCIDRs={10.0.0.0/33}", "/federationMetadataAllowCIDRs/0"),
        ("webhooks.certManagerIssuerKind=StepIssuer", "certManagerIssuerGroup"), ("aggregateClusterRoles=no", "/aggregateClusterRoles"),
        ("extraVolumes[0].name=tmp", "extraVolumes: 'tmp'"), ("extraVolumeMounts[0].name=ca", "'mountPath'"),
    ],
)  # fmt: skip
def test_invalid_value_is_refused_by_name(setting: str, named: str) -> None:
    done = helm("template", "moorage", settings=(setting,))
    assert done.returncode != 0
    assert named in done.stderr


def test_values_schema_lists_every_kind() -> None:
    schema = json.loads((CHART / "values.schema.json").read_text())
    assert set(schema["properties"]["kinds"]["items"]["enum"]) == {kind.kind for kind in KINDS}


def test_other_namespace_is_refused_with_the_fix() -> None:
    assert "--namespace moorage-system" in helm("template", "moorage", namespace="elsewhere").stderr


def test_image_lock_file_has_everything_that_the_operator_imports(tmp_path: Path) -> None:
    uv, python = ROOT / ".tools" / "bin" / "uv", tmp_path / "venv" / "bin" / "python"
    install = [str(uv), "pip", "install", "-q", "--python", str(python)]
    for argv in (
        [str(uv), "venv", "-q", "--python", sys.executable, str(tmp_path / "venv")],
        [*install, "--only-binary", ":all:", "--require-hashes", "-r", str(ROOT / "locks" / "image.txt")],
        [*install, "--no-deps", "--no-build-isolation", str(ROOT)],
    ):
        subprocess.run(argv, check=True, cwd=tmp_path)

    # The examples are alternatives, which define some of the same objects.
    examples = sorted({str(file.parent) for file in EXAMPLES.rglob("*.yaml")})
    for words in (["version"], ["crds"], ["lint", *examples]):
        subprocess.run([str(python.with_name("moorage")), *words], check=True, cwd=tmp_path, stdout=subprocess.DEVNULL)
    done = subprocess.run(
        [str(python.with_name("moorage")), "run", "--kubeconfig", "/nowhere"],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.returncode, done.stderr.startswith("error: /nowhere")) == (2, True), done.stderr


def test_the_logo_values_reach_the_operator_unless_env_sets_them():
    def variables(*settings):
        env = container(rendered(*settings))["env"]
        assert len({item["name"] for item in env}) == len(env)
        return {item["name"]: item.get("value") for item in env}

    default = variables()
    assert default["AUTOGENERATE_LOGOS"] == "true"
    assert default["DEFAULT_LOGO_URL"].endswith("/dashboard-icons/png/{{name}}.png")
    assert default["DEFAULT_DARK_LOGO_URL"].endswith("/{{name}}-light.png")
    assert "/pocket-id:v3." in default["POCKET_ID_IMAGE"]
    changed = variables(
        "operator.autoGenerateLogos=false",
        "operator.defaultDarkLogoUrl=",
        "env[0].name=DEFAULT_LOGO_URL",
        "env[0].value=mine",
    )
    assert [changed[name] for name in ("AUTOGENERATE_LOGOS", "DEFAULT_DARK_LOGO_URL", "DEFAULT_LOGO_URL")] == [
        "false",
        "",
        "mine",
    ]


@pytest.mark.parametrize(
    ("setting", "named"),
    [
        ("replicas=2", "delegationService.replicas"),
        ("config.interface_public.cert_file=a.crt", "delegationService.config.interface_public"),
        ("config.storage.backend=etcd", "delegationService.config.storage"),
        ("config.spiffe.bundle_file=bundle.json", "delegationService.config.spiffe"),
        ("config.keystone.password=secret", "'password' not allowed"),
        ("config.interface_public.tcp_address=a:1", "'tcp_address' not allowed"),
        ("config.delegation.service_token_lifetime=3601", "/service_token_lifetime"),
        ("config.keystone.username=a\n[delegation]\nhuman_grantees = true", "/keystone/username"),
        ("config.keystone.username=a #b", "/keystone/username"),
    ],
)
def test_a_delegation_service_that_cannot_work_is_refused_by_name(setting, named):
    done = helm("template", "moorage", settings=(*DELEGATION, f"delegationService.{setting}"))
    assert done.returncode != 0
    assert named in done.stderr


def test_the_delegation_service_loads_the_rendered_configuration(tmp_path):
    options = {"delegation": {"max_operation_lifetime_limit": 31536000, "app_cred_grantors": False}}
    values = tmp_path / "values.yaml"
    values.write_text(yaml.safe_dump({"delegationService": {"config": options | {"keystone": {"username": "a#b c"}}}}))
    done = helm("template", "moorage", "--values", str(values), settings=(*DELEGATION, *ETCD, *NO_OPERATOR))
    assert done.returncode == 0, done.stderr
    documents = {item["kind"]: item for item in yaml.safe_load_all(done.stdout) if item}
    for name, text in {"master.key": "", "keystone-password": "", **documents["ConfigMap"]["data"]}.items():
        (tmp_path / name).write_text(text)

    config = load_config(tmp_path / "delegation.conf")

    assert set(documents) == {"ServiceAccount", "ConfigMap", "Service", "StatefulSet", "PodDisruptionBudget"}
    assert config.storage.endpoints == ("https://a:2379", "https://b:2379")
    assert (config.delegation.max_operation_lifetime_limit, config.delegation.app_cred_grantors) == (31536000, False)
    assert config.keystone.username == "a#b c"
    [container] = documents["StatefulSet"]["spec"]["template"]["spec"]["containers"]
    assert container["readinessProbe"]["httpGet"]["path"] == "/readyz/node"

    [peers] = (item for item in yaml.safe_load_all(done.stdout) if item and item.get("spec", {}).get("clusterIP"))
    name = "{name}.{namespace}.svc".format_map(peers["metadata"])
    assert config.interface_metrics.peers == ((name, config.interface_metrics.tcp_address.port),)
    assert peers["spec"]["selector"] == documents["StatefulSet"]["spec"]["selector"]["matchLabels"]


@pytest.mark.parametrize("system", SYSTEMS, ids=lambda system: system.name)
def test_one_system_gets_only_its_own_rules_webhooks_and_controllers(system):
    documents = rendered(*NO_OPERATOR, f"systems.{system.name}=true")
    named = {(item["kind"], item["metadata"]["name"]): item for item in documents}

    granted = named["ClusterRole", "moorage-operator"]["rules"]
    needed = rules(system.kinds, system.rules)
    assert [rule for rule in (*granted, *needed) if rule not in granted or rule not in needed] == []
    for kind in ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"):
        hooked = {hook["rules"][0]["resources"][0] for hook in named[kind, "moorage"]["webhooks"]}
        assert hooked == {item.plural for item in system.kinds}
    assert [word for word in container(documents)["args"] if "--systems" in word] == [f"--systems={system.name}"]


def test_external_pocketid_gets_no_rights_to_workloads():
    def granted(*settings):
        documents = rendered(*NO_OPERATOR, "systems.pocketid=true", "operator.deployPocketId=false", *settings)
        roles = (item for item in documents if item["kind"] == "ClusterRole")
        role = next(item for item in roles if item["metadata"]["name"] == "moorage-operator")
        return {name for rule in role["rules"] for name in rule["resources"] if not name.startswith("pocketid")}

    assert granted() == {
        "secrets",
        "configmaps",
        "events",
        "mutatingwebhookconfigurations",
        "validatingwebhookconfigurations",
    }
    assert "deployments" in granted("systems.keystone=true")


def test_a_namespaced_installation_has_cluster_wide_rules_only_for_cluster_scoped_kinds():
    named = {(item["kind"], item["metadata"]["name"]): item for item in rendered("watchNamespace=openstack")}

    resources = {name for rule in named["ClusterRole", "moorage-operator"]["rules"] for name in rule["resources"]}
    assert resources == {"clustersecretstores", "mutatingwebhookconfigurations", "validatingwebhookconfigurations"}
    assert named["Role", "moorage-watched"]["metadata"]["namespace"] == "openstack"
    for hook in named["ValidatingWebhookConfiguration", "moorage"]["webhooks"]:
        assert hook["namespaceSelector"] == {"matchLabels": {"kubernetes.io/metadata.name": "openstack"}}


def test_the_chart_renders_without_the_values_added_since_the_first_release():
    """`helm upgrade --reuse-values` does not merge in new defaults."""
    added = (
        "systems",
        "clusterDomain",
        "clustersNamespace",
        "clustersNamespaceAccess",
        "affinity",
        "platformAssignsUIDs",
        "delegationService",
        "aggregateClusterRoles",
        "extraVolumes",
        "extraVolumeMounts",
        "webhooks.certManagerIssuerGroup",
    )
    documents = rendered(*(f"{name}=null" for name in added))
    assert [item for item in documents if item["kind"] != "Deployment"] == [
        item for item in rendered() if item["kind"] != "Deployment"
    ]
    assert not [word for word in container(documents)["args"] if word.startswith(("--systems", "--cluster"))]


def is_ready(port):
    status, _ = probe(f"http://127.0.0.1:{port}/readyz")
    return status == 200


@pytest.mark.acceptance
@pytest.mark.parametrize("system", SYSTEMS, ids=lambda system: system.name)
def test_one_system_in_one_namespace_becomes_ready_with_the_charts_roles(api, tmp_path, system):
    documents = rendered(*NO_OPERATOR, f"systems.{system.name}=true", "watchNamespace=default")
    kubectl = Kubectl(api.kubeconfig, tmp_path, "", programs()[-1])
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}}
    kubectl("apply", "--server-side", "--force-conflicts", "-f", "-", given=yaml.safe_dump_all([namespace, *documents]))
    kubectl("wait", "--for=condition=Established", "crd", "--all")
    token = kubectl("create", "token", "moorage", "--namespace", NAMESPACE).strip()
    health = free_port()
    argv = [
        *(sys.executable, "-m", "moorage.cli", *container(documents)["args"]),
        *("--kubeconfig", str(write_kubeconfig(tmp_path / "kubeconfig", api.url, token)), "--shutdown-delay=0s"),
        *(f"--health-bind=127.0.0.1:{health}", "--metrics-bind=127.0.0.1:0", "--webhook-bind=127.0.0.1:0"),
    ]

    with running(Command("operator", argv, tmp_path), ready=lambda: is_ready(health)) as process:
        process.wait_until(lambda: '"leading"' in process.log.read_text())

    assert "forbidden" not in process.log.read_text()


def test_only_the_alerts_of_installed_parts_are_rendered() -> None:
    def groups(*settings: str) -> Any:
        documents = rendered("monitoring.alertRules=true", *settings)
        return next(item["spec"]["groups"] for item in documents if item["kind"] == "PrometheusRule")

    assert groups(*DELEGATION) == yaml.safe_load((CHART / "monitoring/alerts.yaml").read_text())["groups"]
    assert [group["name"] for group in groups(*DELEGATION, *NO_OPERATOR)] == ["moorage-delegation"]
    assert [group["name"] for group in groups("kinds={Cinder}")] == ["moorage-operator", "moorage-cinder"]
