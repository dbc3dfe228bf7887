"""The chart's delegation.conf, with and without a cluster to ask."""

import subprocess

import click
import pytest
import yaml
from tests.delegation.harness import running_service
from tests.real.embedded import embedded
from tests.real.glance import ROOT
from tests.real.kubernetes import BIN, built

from moorage.cli.delegation.backup import restore
from moorage.delegation.audit.retention_period import retention_days
from moorage.delegation.config import load_config
from moorage.delegation.config_file import parse_sections
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.resources import CONFIG_MAPS, NAMESPACES

pytestmark = pytest.mark.conformance
HELM = BIN.parents[1] / "helm-3.19.0" / "bin" / "helm"
NAMESPACE = "moorage-system"
ON, OFF = "cascade_app_cred = true", "cascade_app_cred = false"
RETENTION = "audit_retention_days"
PROTECTIONS = ("actor_labels", RETENTION, "cascade_app_cred", "grace_period")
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


def test_the_chart_leaves_every_protection_to_the_defaults(render):
    for dry_run in ("server", "client"):
        assert [render(dry_run, option) for option in PROTECTIONS] == [None] * len(PROTECTIONS)

    assert render("client", cascade_app_cred=False) == OFF


async def test_a_rendered_service_has_the_protections(tmp_path, cloud, alice):
    """Serve the file that Argo CD would deploy, with the addresses and paths of this test."""
    [files] = [
        obj["data"] for obj in render_offline(tmp_path, config=CONFIG) if "delegation.conf" in obj.get("data", {})
    ]
    options = parse_sections(files["delegation.conf"], "rendered")["delegation"] | {"audit_directory": "audit"}

    async with running_service(cloud, tmp_path / "service", delegation=options) as service:
        await service.register()
        credential_id, token = alice.application_credential(unrestricted=True)
        grant = await service.grant(alice, token=token)
        assert "actor:service" in (await service.redeem(grant)).claims["openstack_context"]["roles"]

        cloud.call("DELETE", f"/users/{alice.id}/application_credentials/{credential_id}")

        assert (await service.redeem(grant)).error == (403, "grant_disabled")
        assert retention_days(service.ctx.config.delegation) == 90


@pytest.mark.parametrize(("line", "expected"), [("", None), (OFF, None), (ON, ON)])
async def test_an_upgrade_keeps_the_cascade_of_existing_grants(create, render, line, expected):
    await create(CONFIG_MAPS, "moorage-delegation", data={"delegation.conf": f"[delegation]\n{line}\n[keystone]\n"})
    assert (render(), render(cascade_app_cred=True), render(cascade_app_cred=False)) == (expected, ON, OFF)


@pytest.mark.parametrize("line", [None, f"{RETENTION} = 0", f"{RETENTION} = 365"])
async def test_an_upgrade_keeps_the_retention(create, render, line):
    await create(CONFIG_MAPS, "moorage-delegation", data={"delegation.conf": f"[delegation]\n{line or ''}\n"})
    assert render(option=RETENTION) == line
