"""How `openstack service grant create` describes a workload. The real kubectl reads from a scripted API server."""

import json
import shlex

import pytest
import yaml
from osc_lib.exceptions import CommandError
from tests.delegation.workloads.harness import ACCOUNT, CLUSTER, Issuer
from tests.real.kubectl import programs
from tests.real.kubernetes import BIN

from moorage_auth.osc.commands import CreateGrant
from moorage_auth.osc.workload_advice import settings
from moorage_auth.osc.workload_options import workload_grantee

ISSUER = Issuer()
FOR_ISSUER = "--workload ci --issuer https://ci.example.test --subject job"
FOR_CLUSTER = "--workload csi --service-account kube-system/csi"


def grantee(line):
    return workload_grantee(CreateGrant(None, None).get_parser("create").parse_args(shlex.split(line)))


@pytest.fixture
def kubeconfig(peer, tmp_path, monkeypatch):
    """Two clusters share the peer's address, as behind a proxy. Their user logs in with an exec plugin."""
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("PATH", str(BIN), prepend=":")

    credential = {"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "status": {"token": "t"}}
    plugin = {"apiVersion": credential["apiVersion"], "interactiveMode": "Never"}
    plugin |= {"command": "echo", "args": [json.dumps(credential)]}
    servers = {"root": peer.url, "tenant": f"{peer.url}/clusters/tenant/"}

    config = {
        "clusters": [
            {"name": name, "cluster": {"server": url, "certificate-authority": peer.ca}}
            for name, url in servers.items()
        ],
        "users": [{"name": "user", "user": {"exec": plugin}}],
        "contexts": [{"name": name, "context": {"cluster": name, "user": "user"}} for name in servers],
        "current-context": "root",
    }
    (tmp_path / "kubeconfig").write_text(yaml.safe_dump(config))
    return tmp_path / "kubeconfig"


@pytest.mark.conformance
@pytest.mark.parametrize(("option", "prefix"), [("", ""), ("--context tenant", "/clusters/tenant")])
@pytest.mark.parametrize("kubectl", programs(), ids=lambda program: program.parents[1].name)
def test_keys_come_from_the_api_server_of_the_context(peer, kubeconfig, monkeypatch, kubectl, option, prefix):
    monkeypatch.setenv("PATH", str(kubectl.parent), prepend=":")
    discovery = {"issuer": CLUSTER, "jwks_uri": f"{peer.url}/advertised"}
    peer.routes[f"{prefix}/.well-known/openid-configuration?timeout=30s"] = 200, discovery
    peer.routes[f"{prefix}/openid/v1/jwks?timeout=30s"] = 200, {"keys": [ISSUER.jwk]}

    assert grantee(f"{FOR_CLUSTER} --kubeconfig {kubeconfig} {option}") == ISSUER.grantee(claims={})
    assert [path for path, _ in peer.requests if "/version?" not in path] == list(peer.routes)


@pytest.mark.conformance
def test_unreadable_cluster_names_the_fix(peer, kubeconfig, monkeypatch, tmp_path):
    line = f"{FOR_CLUSTER} --kubeconfig {kubeconfig}"
    peer.routes["/.well-known/openid-configuration?timeout=30s"] = 403, {}

    with pytest.raises(CommandError, match="system:service-account-issuer-discovery"):
        grantee(line)
    with pytest.raises(CommandError, match="found no cluster"):
        grantee(f"{line} --context missing")

    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(CommandError, match="cannot run kubectl"):
        grantee(line)


def test_only_public_members_of_signature_keys_are_sent(tmp_path):
    keys = [ISSUER.jwk | {"note": "internal"}, Issuer().jwk | {"use": "enc"}]
    (tmp_path / "keys").write_text(json.dumps({"keys": keys}))

    assert grantee(f"{FOR_ISSUER} --keys {tmp_path}/keys")["keys"] == [ISSUER.jwk]


@pytest.mark.parametrize(
    ("content", "rule"),
    [
        (json.dumps({"keys": [ISSUER.jwk | {"d": "hidden"}]}), "contains a private or shared key"),
        (json.dumps({"keys": [{"kty": "oct", "k": "hidden"}]}), "contains a private or shared key"),
        ("-----BEGIN PRIVATE KEY-----\nhidden", "must be a JSON Web Key Set"),
        ('{"keys": ["hidden"]}', "must be a JSON Web Key Set"),
        ('["hidden"]', "must be a JSON Web Key Set"),
        ('{"keys": []}', "has no key for signatures"),
    ],
    ids=["private", "shared", "pem", "text", "list", "empty"],
)
def test_bad_key_file_is_refused_without_quoting_it(tmp_path, content, rule):
    (tmp_path / "keys").write_text(content)

    with pytest.raises(CommandError, match=f"^--keys: {rule}") as refusal:
        grantee(f"{FOR_ISSUER} --keys {tmp_path}/keys")
    assert "hidden" not in str(refusal.value)


@pytest.mark.parametrize(
    ("line", "error"),
    [
        ("heat --claim ref=main", "--claim: applies only to a workload"),
        ("--workload ci", "--issuer: is missing"),
        ("--workload ci --issuer gitlab", "--subject: is missing"),
        (FOR_CLUSTER, "--kubeconfig: is missing"),
        ("--workload csi --kubeconfig file", "--service-account: is missing"),
        (f"{FOR_ISSUER} --context other", "--issuer: cannot be combined with --context"),
        (f"{FOR_ISSUER} --claim ref=a --claim ref=b", "--claim: ref can have only one value"),
        (f"{FOR_ISSUER} --keys ''", "--keys: cannot read the file"),
    ],
)
def test_incomplete_or_conflicting_options(line, error):
    with pytest.raises(CommandError, match=f"^{error}"):
        grantee(line)


@pytest.mark.parametrize("option", ["--kubeconfig ''", "--context ''", f"--service-account {ACCOUNT}", "--claim ref"])
def test_malformed_value(option, capsys):
    with pytest.raises(SystemExit):
        grantee(f"--workload csi {option}")

    assert f"argument {option.split()[0]}: must" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("claims", "expected"),
    [
        ("--claim repository_id=1 --claim repository_owner_id=2", "moorage-agent URL --github -- COMMAND"),
        ("", "OS_APPLICATION_CREDENTIAL_ID=workload.p.ci"),
    ],
)
def test_settings_follow_the_platform(claims, expected):
    fields = {"workload_url": "URL", "auth_url": "AUTH", "application_credential_id": "workload.p.ci"}

    assert expected in settings(fields, grantee(f"{FOR_ISSUER} {claims}"))
