"""The chart's defaults that depend on what the cluster already holds."""

import subprocess

import click
import pytest
import yaml
from tests.real.embedded import embedded
from tests.real.glance import ROOT
from tests.real.kubernetes import BIN, built

from moorage.cli.delegation.backup import restore
from moorage.delegation.config import load_config
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.resources import CONFIG_MAPS, NAMESPACES, PVCS

pytestmark = pytest.mark.conformance
HELM = BIN.parents[1] / "helm-3.19.0" / "bin" / "helm"
NAMESPACE = "moorage-system"
ON, OFF = "cascade_app_cred = true", "cascade_app_cred = false"
RETENTION = "audit_retention_days"
CONFIG = {
    "oauth2": {"public_endpoint": "http://127.0.0.1:8443", "internal_endpoint": "https://127.0.0.1:8444"},
    "keystone": {"auth_url": "http://127.0.0.1:5000/v3"},
    "spiffe": {"trust_domain": "cloud.test", "workload_api_socket": "unix:///spiffe/agent.sock"},
}


@pytest.fixture
def api(tmp_path):
    with embedded(tmp_path) as server:
        yield server


@pytest.fixture
async def create(api):
    async with Client(load_kubeconfig(api.kubeconfig)) as client:
        await client.create(NAMESPACES, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}})

        async def create(resource, name, **fields):
            metadata = {"name": name, "namespace": NAMESPACE}
            await client.create(resource, {"apiVersion": "v1", "kind": resource.kind, "metadata": metadata, **fields})

        yield create


@pytest.fixture
def render(api):
    """Return the line of delegation.conf that sets the option, or None."""

    def render(dry_run="server", option="cascade_app_cred", **options):
        service = {
            "enabled": True,
            "createStore": True,
            "config": CONFIG | ({"delegation": options} if options else {}),
        }
        argv = [built(HELM), "template", "moorage", ROOT / "deploy", f"--namespace={NAMESPACE}", "--values=-"]
        argv += [f"--kubeconfig={api.kubeconfig}", f"--dry-run={dry_run}", "--kube-version=1.34.0"]
        output = subprocess.check_output(argv, input=yaml.safe_dump({"delegationService": service}), text=True)
        return next((line.strip() for line in output.splitlines() if option in line), None)

    return render


def render_offline(directory, **service):
    argv = [built(HELM), "template", "moorage", ROOT / "deploy", f"--namespace={NAMESPACE}", "--values=-"]
    argv += [f"--kubeconfig={directory}/none", "--kube-version=1.34.0"]
    values = yaml.safe_dump({"delegationService": {"enabled": True, **service}})
    return list(filter(None, yaml.safe_load_all(subprocess.check_output(argv, input=values, text=True))))


def test_a_restore_stops_the_replicas_and_reads_every_claim(tmp_path):
    config = CONFIG | {"storage": {"backend": "etcd", "endpoints": ["https://127.0.0.1:2379"]}}
    values = {"backup": "/backups/a: b", "retireNodes": ["n1"]}
    extra = {"extraVolumes": [{"name": "x", "emptyDir": {}}], "extraVolumeMounts": [{"name": "x", "mountPath": "/x"}]}
    objects = {obj["kind"]: obj for obj in render_offline(tmp_path, config=config, replicas=3, restore=values, **extra)}

    template = objects["Job"]["spec"]["template"]
    [container] = template["spec"]["containers"]
    volumes = {volume["name"]: volume for volume in template["spec"]["volumes"]}
    logs = {f"{mount['mountPath']}/audit": volumes[mount["name"]] for mount in container["volumeMounts"]}
    options, _, _ = restore.make_parser(click.Context(restore)).parse_args(container["args"][2:])

    assert objects["StatefulSet"]["spec"]["replicas"] == 0
    assert (
        not objects["StatefulSet"]["spec"]["selector"]["matchLabels"].items() <= template["metadata"]["labels"].items()
    )
    claims = [logs[directory]["persistentVolumeClaim"]["claimName"] for directory in options.pop("directories")]
    assert claims == [f"data-moorage-delegation-{number}" for number in range(3)]
    assert options == {"file": "/backups/a: b", "retire_nodes": ["n1"]}


def test_workloads_need_no_spiffe(tmp_path):
    config = {
        "oauth2": {"public_endpoint": "http://127.0.0.1:8443"},
        "keystone": CONFIG["keystone"],
        "workloads": {"max_roles": ["member", "reader"]},
        "workload_issuer.gitlab": {"preset": "gitlab", "max_token_lifetime": 7200},
    }
    objects = render_offline(tmp_path, config=config)

    [files] = [obj["data"] for obj in objects if obj and "delegation.conf" in obj.get("data", {})]
    for name in ("delegation.conf", "keystone-password", "master.key"):
        (tmp_path / name).write_text(files.get(name, ""))
    loaded = load_config(tmp_path / "delegation.conf")

    assert loaded.spiffe is None
    assert loaded.workloads.max_roles == ("member", "reader")
    assert loaded.listed_issuer("https://gitlab.com").max_token_lifetime == 7200


def test_a_new_service_has_it_on(render):
    assert (render(), render(cascade_app_cred=False)) == (ON, OFF)


def test_rendering_without_a_cluster_leaves_it_unset(render):
    assert (render("client"), render("client", cascade_app_cred=True)) == (None, ON)


@pytest.mark.parametrize(("line", "expected"), [("", None), (OFF, None), (ON, ON)])
async def test_an_upgrade_keeps_it(create, render, line, expected):
    await create(CONFIG_MAPS, "moorage-delegation", data={"delegation.conf": f"[delegation]\n{line}\n[keystone]\n"})
    assert (render(), render(cascade_app_cred=True), render(cascade_app_cred=False)) == (expected, ON, OFF)


async def test_a_reinstallation_on_a_kept_claim_leaves_it_unset(create, render):
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    await create(PVCS, "data-moorage-delegation-0", spec=spec)
    assert render() is render(option=RETENTION) is None


def test_only_a_new_service_gets_a_retention(render):
    assert render(option=RETENTION) == f"{RETENTION} = 90"
    assert render(option=RETENTION, audit_retention_days=0) == f"{RETENTION} = 0"
    assert render("client", RETENTION) is None


@pytest.mark.parametrize("line", [None, f"{RETENTION} = 0", f"{RETENTION} = 365"])
async def test_an_upgrade_keeps_the_retention(create, render, line):
    await create(CONFIG_MAPS, "moorage-delegation", data={"delegation.conf": f"[delegation]\n{line or ''}\n"})
    assert render(option=RETENTION) == line


def test_a_new_service_gets_a_grace_period(render):
    assert render(option="grace_period") == "grace_period = 3600"
    assert render(option="grace_period", grace_period=0) == "grace_period = 0"


@pytest.mark.parametrize("line", [None, "grace_period = 0", "grace_period = 3600"])
async def test_an_upgrade_keeps_the_grace_period(create, render, line):
    await create(CONFIG_MAPS, "moorage-delegation", data={"delegation.conf": f"[delegation]\n{line or ''}\n"})
    assert render(option="grace_period") == line


def test_a_new_service_gets_labels(render):
    assert render(option="actor_labels") == "actor_labels = true"


@pytest.mark.parametrize("line", [None, "actor_labels = true"])
async def test_an_upgrade_keeps_the_labels_setting(create, render, line):
    await create(CONFIG_MAPS, "moorage-delegation", data={"delegation.conf": f"[delegation]\n{line or ''}\n"})
    assert render(option="actor_labels") == line
