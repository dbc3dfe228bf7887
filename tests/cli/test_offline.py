"""lint, render, explain and crds work on files alone, with the expected output and exit codes."""

import json
import stat

import pytest
import yaml
from tests.cli.conftest import EXAMPLE, Run
from tests.real.ports import free_port

BACKEND = yaml.safe_load((EXAMPLE / "30-backend.yaml").read_text())


def backend_with(**spec: object) -> str:
    """The example's backend as YAML, with these spec fields replaced."""
    return yaml.safe_dump({**BACKEND, "spec": {**BACKEND["spec"], **spec}})


def test_example_passes_lint(moorage: Run) -> None:
    done = moorage("lint", EXAMPLE)
    assert (done.returncode, done.stdout) == (0, "2 objects checked: 0 errors, 0 warnings\n")


def test_json_finding_has_every_documented_field(moorage: Run) -> None:
    bad = {**BACKEND["spec"]["ldap"], "url": "http://x"}
    done = moorage("lint", "-", "-o", "json", given=backend_with(ldap=bad))
    result = json.loads(done.stdout)
    assert (done.returncode, result["valid"], result["objects"]) == (1, False, 1)
    (finding,) = result["findings"]
    assert finding == {
        "file": "-",
        "document": 1,
        "kind": "KeystoneIdentityBackend",
        "namespace": "openstack",
        "name": "planetexpress",
        "severity": "error",
        "path": "spec.ldap.url",
        "rule": "FieldValueInvalid",
        "message": finding["message"],
    }
    assert "should match '^ldaps?://'" in finding["message"]


def test_unknown_field_is_an_error_with_a_suggestion(moorage: Run) -> None:
    bad = {**BACKEND["spec"]["ldap"], "sufix": "dc=x"}
    done = moorage("lint", "-", given=backend_with(ldap=bad))
    assert done.returncode == 1
    assert 'unknown field "spec.ldap.sufix"; did you mean suffix?' in done.stdout


@pytest.mark.case("A1")
def test_later_of_two_conflicting_backends_is_refused(moorage: Run) -> None:
    other = {**BACKEND, "metadata": {**BACKEND["metadata"], "name": "second"}}
    done = moorage("lint", "-", "-o", "json", given=yaml.safe_dump_all([BACKEND, other]))
    findings = json.loads(done.stdout)["findings"]
    assert [item["name"] for item in findings] == ["second"]
    assert "domain name collides" in findings[0]["message"]


@pytest.mark.case("A1")
def test_old_option_enforces_immutable_fields(moorage: Run, tmp_path) -> None:
    (tmp_path / "old.yaml").write_text(yaml.safe_dump(BACKEND))
    done = moorage("lint", "-", "--old", "old.yaml", given=backend_with(domain={"name": "renamed"}))
    assert done.returncode == 1
    assert "domain.name is immutable" in done.stdout


def test_strict_fails_on_warnings(moorage: Run) -> None:
    given = backend_with(extraOptions={"user_nickname_attribute": "x"})
    assert moorage("lint", "-", given=given).returncode == 0
    assert moorage("lint", "-", "--strict", given=given).returncode == 1


def test_foreign_kind_is_ignored_and_a_misspelled_kind_is_an_error(moorage: Run) -> None:
    foreign = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "x"}}
    assert moorage("lint", "-", given=yaml.safe_dump(foreign)).stdout.startswith("0 objects")
    done = moorage("lint", "-", given=yaml.safe_dump({**BACKEND, "kind": "KeystoneIdentityBackends"}))
    assert done.returncode == 1
    assert "did you mean KeystoneIdentityBackend?" in done.stdout


def test_unreadable_input_exits_2_with_file_line_and_column(moorage: Run, tmp_path) -> None:
    (tmp_path / "bad.yaml").write_text("a: b: c\n")
    done = moorage("lint", "bad.yaml")
    assert done.returncode == 2
    assert done.stderr.startswith("error: bad.yaml:1:5: ")
    assert done.stderr.count("\n") == 2


@pytest.mark.case("P2")
def test_render_is_deterministic_and_writes_private_files(moorage: Run, tmp_path) -> None:
    assert moorage("render", EXAMPLE, "--out", "a").returncode == 0
    assert moorage("render", EXAMPLE, "--out", "b").returncode == 0
    first = {path.relative_to(tmp_path / "a"): path for path in (tmp_path / "a").rglob("*") if path.is_file()}
    second = {path.relative_to(tmp_path / "b"): path for path in (tmp_path / "b").rglob("*") if path.is_file()}
    assert {name: path.read_bytes() for name, path in first.items()} == {
        name: path.read_bytes() for name, path in second.items()
    }
    assert {stat.S_IMODE(path.stat().st_mode) for path in first.values()} == {0o600}
    conf = tmp_path / "a/openstack/files/keystone-domains/keystone.planetexpress.conf"
    assert "user_tree_dn = ou=people,dc=planetexpress,dc=com\n" in conf.read_text()


@pytest.mark.case("P4")
def test_render_reports_a_skipped_backend_and_renders_the_rest(moorage: Run, tmp_path) -> None:
    lonely = {**BACKEND, "metadata": {"name": "lonely", "namespace": "openstack"}}
    lonely["spec"] = {
        **BACKEND["spec"],
        "domain": {"name": "lonely"},
        "ldap": {**BACKEND["spec"]["ldap"], "bindCredentialsSecretRef": {"name": "nowhere"}},
    }
    done = moorage("render", EXAMPLE, "-", "--out", "out", given=yaml.safe_dump(lonely))
    assert done.returncode == 1
    assert "KeystoneIdentityBackend openstack/lonely: skipped: bind Secret nowhere does not exist" in done.stderr
    files = [path.name for path in (tmp_path / "out/openstack/files/keystone-domains").iterdir()]
    assert files == ["keystone.planetexpress.conf"]


def test_explain_shows_constraints_and_lists_known_fields(moorage: Run) -> None:
    text = moorage("explain", "KeystoneIdentityBackend.spec.domain.name").stdout
    assert "required: yes" in text
    assert "at most 64 characters" in text
    assert "domain.name is immutable" in text
    done = moorage("explain", "Keystone.spec.databse")
    assert done.returncode == 2
    assert "Known here: " in done.stderr


@pytest.mark.slow
def test_crds_prints_crds_then_rbac_then_webhooks(moorage: Run) -> None:
    kinds = [item["kind"] for item in yaml.safe_load_all(moorage("crds").stdout)]
    assert set(kinds[: kinds.index("Namespace")]) == {"CustomResourceDefinition"}
    assert kinds.index("Namespace") == kinds.count("CustomResourceDefinition") > 1
    assert kinds[-2:] == ["MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"]


@pytest.mark.slow
def test_every_command_has_help_with_an_example(moorage: Run) -> None:
    from moorage.cli import COMMANDS

    for name in COMMANDS:
        text = moorage(name, "--help").stdout
        assert "Example:" in text, name


def test_usage_errors_exit_2_with_a_hint(moorage: Run) -> None:
    reported = {
        ("lint", "--nonsense"): "error: moorage lint: no such option '--nonsense'\n`moorage lint --help` shows its usage\n",
        ("lint", "--outptu"): "error: moorage lint: no such option '--outptu'. Did you mean '--output'?\n`moorage lint --help` shows its usage\n",
        ("nonsense",): "error: moorage: no such command 'nonsense'\n`moorage --help` shows its usage\n",
        ("wait", "Keystone"): "error: moorage wait: missing argument 'NAME'\n`moorage wait --help` shows its usage\n",
        ("lint", "x", "-o", "xml"): "error: moorage lint: invalid value for '--output' / '-o': 'xml' is not one of 'text', 'json'\n`moorage lint --help` shows its usage\n",
    }  # fmt: skip
    for args, expected in reported.items():
        done = moorage(*args)
        assert (done.returncode, done.stdout, done.stderr) == (2, "", expected)
    assert moorage().stderr.startswith("Usage: moorage")


def test_wait_refuses_an_unknown_condition_immediately(moorage: Run) -> None:
    """No server is contacted, and case is ignored as in kubectl."""
    done = moorage("wait", "Keystone", "x", "--for", "Banana", "--kubeconfig", "none.yaml")
    assert done.returncode == 2
    assert "error: --for Banana: a Keystone has no such condition\nIt has BootstrapReady, " in done.stderr
    done = moorage(
        "wait", "keystones.keystone.openstack.c5c3.io", "x", "--for", "databaseready", "--kubeconfig", "none.yaml"
    )
    assert "none.yaml" in done.stderr


def test_missing_kubeconfig_exits_2(moorage: Run) -> None:
    done = moorage("status", "--kubeconfig", "none.yaml")
    assert (done.returncode, done.stderr.count("\n")) == (2, 1)


def test_unreachable_server_exits_3_and_is_named(moorage: Run, tmp_path) -> None:
    cluster = {"name": "c", "cluster": {"server": f"https://127.0.0.1:{free_port()}"}}
    context = {"name": "x", "context": {"cluster": "c", "user": "u"}}
    config = {
        "clusters": [cluster],
        "users": [{"name": "u", "user": {}}],
        "contexts": [context],
        "current-context": "x",
    }
    (tmp_path / "kc").write_text(yaml.safe_dump(config))
    done = moorage("status", "--kubeconfig", "kc")
    assert (done.returncode, done.stderr.count("\n")) == (3, 2)
    assert "127.0.0.1" in done.stderr


@pytest.mark.parametrize(
    "args", [("explain", "Keystone.spec"), ("crds",), ("version", "--client"), ("render", EXAMPLE, "--out", "o")]
)
def test_json_output_is_one_document(moorage: Run, args: tuple[object, ...]) -> None:
    done = moorage(*args, "--output", "json")
    assert done.returncode == 0
    assert isinstance(json.loads(done.stdout), dict)


def test_unreadable_input_still_produces_json_output(moorage: Run) -> None:
    done = moorage("lint", "-", "-o", "json", given="a: b: c")
    assert (done.returncode, json.loads(done.stdout)["valid"]) == (2, False)


@pytest.mark.parametrize("namespace", ["../../escaped", "UPPER", "a" * 64])
def test_invalid_namespace_is_refused_by_lint_and_render(moorage: Run, namespace: str, tmp_path) -> None:
    given = yaml.safe_dump({**BACKEND, "metadata": {"name": "x", "namespace": namespace}})
    done = moorage("lint", "-", given=given)
    assert done.returncode == 1
    assert "metadata.namespace: Invalid value" in done.stdout
    assert moorage("render", "-", "--out", "deep/er", given=given).returncode == 1
    assert not (tmp_path / "escaped").exists()


def test_render_does_not_follow_a_symlink_out_of_its_folder(moorage: Run, tmp_path) -> None:
    (tmp_path / "elsewhere").mkdir()
    (tmp_path / "out").mkdir()
    (tmp_path / "out/openstack").symlink_to(tmp_path / "elsewhere")
    done = moorage("render", EXAMPLE, "--out", "out")
    assert done.returncode == 2
    assert not list((tmp_path / "elsewhere").rglob("*.yaml"))


@pytest.mark.case("A2")
@pytest.mark.parametrize("text", ["a\u0007b", "a\nb", "a\u2028b"])
def test_control_character_in_a_description_is_refused(moorage: Run, text: str) -> None:
    """The description appears on every page that shows the domain."""
    done = moorage("lint", "-", given=backend_with(domain={"name": "x", "description": text}))
    assert done.returncode == 1
    assert "spec.domain.description: Invalid value" in done.stdout


@pytest.mark.parametrize(
    ("url", "message"),
    [
        ("ldap://", "names no host"),
        ("ldap://u:geheim@h", "user information"),
        ("ldap://h:99999", "no port between"),
        ("ldap://a ldap://b", "whitespace"),
        ("ldap://h/dc=x", "more than scheme"),
    ],
)
def test_suspicious_ldap_url_warns(moorage: Run, url: str, message: str) -> None:
    """Only the scheme is enforced. The warning omits the address, which may contain a password."""
    done = moorage("lint", "-", given=backend_with(ldap={**BACKEND["spec"]["ldap"], "url": url}))
    assert done.returncode == 0
    assert message in done.stdout
    assert "geheim" not in done.stdout


def test_placeholder_ca_bundle_warns_only_if_its_secret_is_given(moorage: Run) -> None:
    oidc = EXAMPLE.parent / "keystone-oidc"
    done = moorage("lint", oidc, "-o", "json")
    (reported,) = (item for item in json.loads(done.stdout)["findings"] if item["rule"] == "Secret")
    assert (done.returncode, reported["severity"], reported["name"], reported["path"]) == (
        0,
        "warning",
        "acme",
        "spec.oidc.caBundleSecretRef",
    )
    assert reported["message"].startswith(
        "spec.oidc.caBundleSecretRef: key ca.crt of Secret acme-ca contains no certificate"
    )
    alone = moorage("lint", oidc / "30-backend.yaml", "-o", "json")
    assert not [item for item in json.loads(alone.stdout)["findings"] if item["rule"] == "Secret"]


def test_invalid_saml_metadata_warns(moorage: Run) -> None:
    done = moorage("lint", EXAMPLE.parent / "keystone-saml", "-o", "json")
    (reported,) = (item for item in json.loads(done.stdout)["findings"] if item["rule"] == "Secret")
    assert (reported["severity"], reported["name"], reported["path"]) == (
        "warning",
        "corp",
        "spec.saml.idpMetadata.secretRef",
    )
    assert "key idp-metadata.xml of Secret corp-metadata: is not well-formed XML" in reported["message"]


def test_ldap_ca_bundle_warns_only_if_it_has_no_certificate(moorage: Run) -> None:
    from tests.real.certificates import Authority

    backend = {
        **BACKEND,
        "spec": {**BACKEND["spec"], "ldap": {**BACKEND["spec"]["ldap"], "tls": {"caBundleSecretRef": {"name": "ca"}}}},
    }
    secret = {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": "ca", "namespace": BACKEND["metadata"]["namespace"]},
    }
    for content, reported in ((Authority("a").pem.decode(), False), ("put it here", True), ("", True)):
        given = yaml.safe_dump_all([backend, {**secret, "stringData": {"ca.crt": content}}])
        done = moorage("lint", "-", given=given)
        assert ("key ca.crt of Secret ca contains no certificate" in done.stdout) == reported, done.stdout
