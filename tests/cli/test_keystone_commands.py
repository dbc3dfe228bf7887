"""`moorage keystone credentials` and `manage` against an API server that has no controllers and cluster-like Services."""

import asyncio
import os
import subprocess
import sys
from pathlib import Path

import pytest
import yaml
from tests.docs.commands import PAGES, ROOT
from tests.e2e.cloud import cloud
from tests.examples import EXAMPLES
from tests.keystone.external import federated as external

from moorage.app.jobs.manage import manage_job
from moorage.app.systems import KINDS
from moorage.keystone.service.manifests.federated_pods import Sidecar, federated
from moorage.keystone.service.manifests.templates import Mounts, api_template, job_template
from moorage.keystone.types.service import Keystone
from moorage.kube import resources

EXAMPLE = EXAMPLES / "cinder"
TYPES = {
    **{item.kind: item for item in (resources.NAMESPACES, resources.SECRETS, resources.SERVICES)},
    **{kind.kind: kind.resource for kind in KINDS},
}
PASSWORD = 'it\'s "$(touch x)" `id` \\ {a}: #\n\x1b[0m é'


def _objects(namespace, public):
    def core(kind, name, **body):
        return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name, "namespace": namespace}, **body}

    yield {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}}
    yield core("Secret", "keystone-bootstrap", stringData={"password": PASSWORD})
    for file, name in (("30-keystone.yaml", "keystone"), ("40-cinder.yaml", "cinder")):
        text = (EXAMPLE / file).read_text().replace(".openstack.svc", f".{namespace}.svc")
        resource = yaml.safe_load(text)
        resource["metadata"]["namespace"] = namespace
        if public:
            resource["spec"]["bootstrap"]["publicEndpoint"] = f"https://{name}.example.com/v3"
        yield resource
        yield core("Service", name, spec={"clusterIP": "None", "ports": [{"port": 5000}]})


def _backends():
    bearer = {"enabled": True, "clientIDs": ["cli", "second"]}
    deployed = external.oidc("deployed", "HTTP_OIDC_PREFERRED_USERNAME", oauth2JWT=bearer, identityProviderName="acme")
    deployed["spec"]["keystoneRef"] = {"name": "keystone"}
    existing = external.oidc(oauth2Introspection=bearer, providerMetadataURL="http://idp.internal/metadata")

    for item in (external.cloud(), deployed, existing, external.oidc("browser"), external.saml()):
        item["metadata"]["namespace"] = "public"
        yield item


@pytest.fixture(scope="module")
def kubeconfig(served):
    async def fill():
        async with cloud(served.kubeconfig) as api:
            for kind in KINDS:
                await api.client.apply(resources.CRDS, kind.crd())
                await api.until(resources.CRDS, kind.crd()["metadata"]["name"], lambda crd: crd.get("status"))
            for item in [*_objects("public", True), *_objects("internal", False), *_backends()]:
                await api.client.apply(TYPES[item["kind"]], item)

    asyncio.run(fill())
    return served.kubeconfig


@pytest.mark.slow
def test_a_cluster_gives_the_public_endpoints(moorage, kubeconfig):
    done = moorage("keystone", "credentials", "-n", "public", "--kubeconfig", kubeconfig)
    found = yaml.safe_load(done.stdout)["clouds"]["moorage"]
    assert found["auth"]["password"] == PASSWORD
    assert found["auth"]["auth_url"] == "https://keystone.example.com/v3"
    assert found["block_storage_endpoint_override"] == "https://cinder.example.com/v3"
    assert done.stderr == ""


@pytest.mark.parametrize(("name", "base"), [("deployed", "https://keystone.example.com"), ("acme", external.BASE)])
def test_backend_gives_a_device_login(moorage, kubeconfig, name, base):
    done = moorage("keystone", "credentials", "--backend", name, "--project", "a: b", "--kubeconfig", kubeconfig)

    assert yaml.safe_load(done.stdout)["clouds"][name]["auth"] == {
        "auth_url": f"{base}/v3",
        "identity_provider": "acme",
        "protocol": "openid",
        "client_id": "cli",
        "discovery_endpoint": f"{external.ISSUER}/.well-known/openid-configuration",
        "openid_scope": "openid email profile",
        "project_name": "a: b",
        "project_domain_name": name,
    }
    assert "preferred_username" in done.stderr


@pytest.mark.parametrize(
    ("arguments", "fix"),
    [
        ("--backend browser", "clientIDs"),
        ("--backend corp", "application credential"),
        ("--backend acme --id-token", "oauth2JWT"),
        ("--backend acme --project-domain d", "needs --project"),
        ("--backend=", "name of a backend"),
        ("--project p", "need --backend"),
    ],
)
def test_unusable_device_login_prints_no_credentials(moorage, kubeconfig, arguments, fix):
    done = moorage("keystone", "credentials", "-n", "public", *arguments.split(), "--kubeconfig", kubeconfig)

    assert done.stdout == ""
    assert fix in done.stderr


def test_a_cluster_internal_endpoint_gets_a_note(moorage, kubeconfig):
    done = moorage("keystone", "credentials", "keystone", "-n", "internal", "--kubeconfig", kubeconfig)
    assert "kubectl -n internal port-forward service/keystone 5000" in done.stderr
    assert "kubectl -n internal port-forward service/cinder 8776" in done.stderr
    assert "touch" not in done.stderr


@pytest.fixture
def shell(kubeconfig, tmp_path):
    """Run a script in the folder `work` of a home that has a clouds.yaml."""
    (tmp_path / "work").mkdir()
    (tmp_path / ".config/openstack").mkdir(parents=True)
    (tmp_path / ".config/openstack/clouds.yaml").write_text("clouds: {prod: {}}")
    env = {"HOME": tmp_path, "KUBECONFIG": kubeconfig, "PATH": f"{Path(sys.executable).parent}:{os.defpath}"}

    def run(script):
        return subprocess.run(["bash", "-ec", script], cwd=tmp_path / "work", env=env, capture_output=True, text=True)

    return run


@pytest.mark.slow
def test_documented_commands_keep_the_readers_clouds(shell, tmp_path):
    own = tmp_path / "work/clouds.yaml"
    own.write_text("clouds: {staging: {}}")
    pages = [(ROOT / page).read_text() for page in (*PAGES, "docs/reference/commands.md")]
    lines = {line.removeprefix("  Example:  ") for page in pages for line in page.splitlines()}
    documented = [line for line in lines if "keystone credentials -n" in line and "`" not in line]

    done = shell("\n".join(documented).replace("-n openstack", "-n public"))

    assert own.read_text() == "clouds: {staging: {}}"
    assert (tmp_path / ".config/openstack/clouds.yaml").read_text() == "clouds: {prod: {}}"
    assert "touch" not in done.stdout + done.stderr
    saved = shell(f'{done.stdout}cat "$OS_CLIENT_CONFIG_FILE"').stdout
    assert yaml.safe_load(saved)["clouds"]["moorage"]["auth"]["password"] == PASSWORD


@pytest.mark.slow
def test_out_does_not_hide_the_clouds_in_the_home(shell, tmp_path):
    done = shell("moorage keystone credentials -n public --out clouds.yaml")

    assert (done.returncode, os.listdir(tmp_path / "work")) == (2, [])
    assert f"could hide {tmp_path}/.config/openstack/clouds.yaml" in done.stderr


def test_a_shell_reads_the_password_of_an_openrc_as_text(moorage, kubeconfig, tmp_path):
    done = moorage("keystone", "credentials", "-n", "public", "--format", "openrc", "--kubeconfig", kubeconfig)
    script = done.stdout + 'printf %s "$OS_CLOUD$OS_PASSWORD"'
    shell = subprocess.run(["/bin/sh"], input=script.encode(), env={"OS_CLOUD": "x"}, cwd=tmp_path, capture_output=True)
    assert shell.stdout.decode() == PASSWORD


@pytest.mark.parametrize(
    ("words", "code", "message"),
    [
        ("credentials", 2, "there are several: internal/keystone, public/keystone"),
        ("credentials other -n public", 1, "Keystone other: not found in namespace public"),
        ("manage doctor", 1, "not found in namespace default"),
        ("manage doctor -n public", 1, "has no Deployment yet"),
    ],
)
def test_errors_name_the_keystone(moorage, kubeconfig, words, code, message):
    done = moorage("keystone", *words.split(), "--kubeconfig", kubeconfig)
    assert (done.returncode, done.stdout) == (code, "")
    assert message in done.stderr


def test_the_manage_job_has_the_domain_files_but_no_proxy_probes_or_api_label():
    document = yaml.safe_load((EXAMPLE / "30-keystone.yaml").read_text())
    document["spec"]["database"] = {"host": "db.example.com", "database": "keystone", "secretRef": {"name": "db"}}
    keystone = Keystone.model_validate(document)
    plain = api_template(keystone, Mounts("config", "domains"), "connection")
    served = federated(keystone, plain, Sidecar("proxy", "federation", ()))

    template = manage_job(keystone.instance, {"spec": {"template": served}}, ["doctor"])["spec"]["template"]

    pod = template["spec"]
    [container] = pod["containers"]
    assert container["command"][::2] == ["keystone-manage", "doctor"]
    assert not container.keys() & {"startupProbe", "livenessProbe", "readinessProbe", "lifecycle", "ports"}
    assert {item["name"] for item in pod["volumes"]} == {item["name"] for item in container["volumeMounts"]}
    assert {"domains", "fernet-keys", "credential-keys", "config"} <= {item["name"] for item in pod["volumes"]}
    assert [item["name"] for item in pod["initContainers"]] == ["database"]
    labels = template["metadata"]["labels"].items()
    assert keystone.instance.selector().items() <= labels
    assert not keystone.instance.selector("api").items() <= labels


def test_every_management_command_loads_the_cache_backend_of_the_api():
    document = yaml.safe_load((EXAMPLE / "30-keystone.yaml").read_text())
    document["spec"]["cache"] = {"servers": ["cache.test:11211"]}
    keystone = Keystone.model_validate(document)
    served = {"spec": {"template": api_template(keystone, Mounts("config"), "connection")}}

    by_hand = manage_job(keystone.instance, served, ["doctor"])["spec"]["template"]
    by_operator = job_template(keystone, "config", ["doctor"])

    commands = [template["spec"]["containers"][0]["command"] for template in (by_hand, by_operator)]
    assert commands[0] == commands[1]
    assert "import replicated_cache" in commands[0][2]
