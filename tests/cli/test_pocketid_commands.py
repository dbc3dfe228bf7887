"""The general commands and the metrics on Pocket-ID resources, in one-machine mode."""

import json
import shutil
import urllib.request
from collections.abc import Iterator

import pytest
import yaml
from tests.cli.pocketid_harness import NAMESPACE, SECRETS, Harness, machine
from tests.examples import EXAMPLES
from tests.fakes.pocketid import API_KEY, Fake, running, versions
from tests.real.ports import free_port

USER = {
    "apiVersion": "pocketid.internal/v1alpha1",
    "kind": "PocketIDUser",
    "metadata": {"name": "ann", "namespace": NAMESPACE},
    "spec": {"email": {"value": "ann@example.org"}, "apiKeys": [{"name": "ci-key"}]},
}
KINDS = {
    "PocketIDInstance": "main",
    "PocketIDUser": "ann",
    "PocketIDUserGroup": "staff",
    "PocketIDAPI": "orders",
    "PocketIDOIDCClient": "my-app",
}
"""The name of one resource of each kind."""
WHERE = ("-n", NAMESPACE)


@pytest.fixture(scope="module")
def env(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Harness]:
    """Apply both examples and a user, and wait until they are Ready. The file `metrics` holds the metrics URL."""
    folder, fake, port = tmp_path_factory.mktemp("commands"), Fake(), free_port()
    up = machine(folder, {"RESYNC_INTERVAL": "2s"}, "--metrics-bind", f"127.0.0.1:{port}")
    with running(fake) as url, up as kubeconfig:
        found = Harness(fake, url, kubeconfig, folder)
        (folder / "metrics").write_text(f"http://127.0.0.1:{port}/metrics")
        for name in ("pocketid-client", "pocketid-api"):
            shutil.copytree(EXAMPLES / name, folder / name)
        for file in folder.glob("pocketid-*/*.yaml"):
            text = file.read_text().replace("https://id.example.org", url)
            file.write_text(text.replace("change-me-to-an-api-key-of-your-server", API_KEY))
        (folder / "user.yaml").write_text(yaml.safe_dump(USER))
        files = [*sorted(folder.glob("pocketid-*/*.yaml"), reverse=True), folder / "user.yaml"]
        documents = [item for file in files for item in yaml.safe_load_all(file.read_text())]
        documents.sort(
            key=lambda item: (
                ("Namespace", "Secret").index(item["kind"]) if item["kind"] in ("Namespace", "Secret") else 2
            )
        )
        found.apply(documents)
        found.wait_until_ready(documents)
        yield found


@pytest.mark.slow
def test_status_has_a_line_for_each_kind(env: Harness) -> None:
    done = env.moorage("status", *WHERE, "-o", "json")
    assert done.returncode == 0, done.stdout
    rows = json.loads(done.stdout)
    assert KINDS.items() <= {row["kind"]: row["name"] for row in rows if row["name"] != "importer"}.items()
    assert {row["reason"] for row in rows} == {"Ready", "Reconciled"}


@pytest.mark.parametrize(("kind", "name"), KINDS.items())
def test_wait_and_tree_accept_each_kind(env: Harness, kind: str, name: str) -> None:
    assert env.moorage("wait", kind, name, *WHERE).returncode == 0
    done = env.moorage("tree", kind.upper(), name, *WHERE)
    assert done.returncode == 0, done.stderr
    assert f"{kind} {NAMESPACE}/{name}\n  + Ready: " in done.stdout
    assert "  Normal  " in done.stdout


def test_instance_tree_shows_its_resources_and_their_secrets(env: Harness) -> None:
    tree = env.moorage("tree", "pidinstance", "main", *WHERE).stdout
    for kind, name in [*list(KINDS.items())[1:], ("PocketIDOIDCClient", "importer")]:
        assert f"── {kind} {name}  ready  " in tree
    assert "── Secret my-app-oidc-credentials  " in tree
    assert "── Secret ann-user-data  " in tree


def test_diff_shows_only_changed_lines(env: Harness) -> None:
    words = ("pocketid-client", "pocketid-api", "user.yaml")
    same = env.moorage("diff", *words)
    assert (same.returncode, same.stdout, same.stderr) == (0, "", "note: no differences\n")
    changed = yaml.safe_dump({**USER, "spec": {**USER["spec"], "admin": True}})
    done = env.moorage("diff", "-", given=changed)
    assert done.returncode == 1
    assert [line for line in done.stdout.splitlines() if line[:1] in "+-" and line[1:2] == " "] == [
        "-  admin: false",
        "+  admin: true",
    ]


def test_diff_hides_inline_secrets_of_an_instance(env: Harness) -> None:
    """A diff often ends up in a pipeline's log."""
    password = {"value": "SECRET-b"}
    smtp = {"host": "mail.example.org", "port": 25, "from": "a@example.org", "password": password}
    made = {
        "apiVersion": "pocketid.internal/v1alpha1",
        "kind": "PocketIDInstance",
        "metadata": {"name": "own", "namespace": NAMESPACE},
        "spec": {"encryptionKey": {"value": "SECRET-a-key-of-some-length"}, "smtp": smtp},
    }
    done = env.moorage("diff", "-", given=yaml.safe_dump(made))
    assert done.returncode == 1, done.stderr
    assert "encryptionKey:" in done.stdout
    assert done.stdout.count("<digest ") == 2
    assert "SECRET-" not in done.stdout + done.stderr


def test_lint_and_render_accept_each_kind(env: Harness) -> None:
    words = ("pocketid-client", "pocketid-api", "user.yaml")
    done = env.moorage("lint", *words)
    assert (done.returncode, done.stdout) == (0, "6 objects checked: 0 errors, 0 warnings\n")
    done = env.moorage("render", *words, "--out", "rendered")
    assert (done.returncode, done.stdout) == (0, "rendered: 0 children, 0 files\n")
    output = f"PocketIDOIDCClient {NAMESPACE}/my-app: admitted; its output depends on the server and cannot be rendered offline"
    assert output in done.stderr.splitlines()
    assert len(done.stderr.splitlines()) == 6


@pytest.mark.parametrize(
    ("path", "lines"),
    [
        ("PocketIDInstance.spec.external.url", ("required: yes", "    external:", "      url: https://id.example.org")),
        ("PocketIDUser.spec.username", ("  exactly one of value and valueFrom must be set",)),
        ("PocketIDUserGroup.spec.allowedOIDCClients.name", ("    allowedOIDCClients:", "      - name: ...")),
        ("PocketIDAPI.spec.permissions.key", ("  is reserved by OpenID Connect: openid, profile, email, email_verified, groups, offline_access",)),
        ("PocketIDOIDCClient.spec.allowedUserGroups", ("  exactly one of name, groupName and groupID must be set",)),
        ("PocketIDOIDCClient.spec.federatedIdentities.publicKeys.value", ("    federatedIdentities:", "      - publicKeys:", "          - value: {...}")),
    ],
)  # fmt: skip
def test_explain_shows_the_rules_of_a_field(env: Harness, path: str, lines: tuple[str, ...]) -> None:
    done = env.moorage("explain", path)
    assert done.returncode == 0, done.stderr
    assert [line for line in lines if line not in done.stdout.splitlines()] == []


def test_metrics_are_served_at_the_configured_address(env: Harness) -> None:
    with urllib.request.urlopen((env.folder / "metrics").read_text(), timeout=30) as answer:
        shown = answer.read().decode()
    assert (
        f'pocketid_operator_resource_ready{{kind="PocketIDOIDCClient",name="my-app",namespace="{NAMESPACE}"}} 1.0'
        in shown
    )
    assert 'controller_runtime_reconcile_total{controller="pocketidoidcclient"' in shown
    where = f'name="main",namespace="{NAMESPACE}",version="{versions.default}"'
    assert f'pocketid_operator_instance_info{{app_url="{env.url}",deployment_type="External",{where}}} 1.0' in shown
    assert f'pocketid_operator_usergroup_member_count{{name="staff",namespace="{NAMESPACE}"}} 0.0' in shown
    made = f'instance_name="main",instance_namespace="{NAMESPACE}",operation="created"'
    assert f"pocketid_operator_api_key_operations_total{{{made}}} 1.0" in shown


def test_no_command_printed_a_secret(env: Harness) -> None:
    """Covers the output of the tests above, and a support bundle."""
    env.moorage("support-bundle", "-A", "--out", "bundle.tar.gz")
    secret = env.get("Secret", "my-app-oidc-credentials")["data"]["client_secret"]
    output = "\n".join(env.printed)
    assert [text for text in (*SECRETS, secret) if text in output] == []
