"""lint and render on files as people keep them: GitOps folders, other encodings, typos and placeholders."""

import json
import shutil
from dataclasses import replace
from itertools import product
from uuid import UUID

import pytest
import yaml
from tests.cli.conftest import EXAMPLE
from tests.cli.harness import declare

from moorage.app.offline.lint import lint_files
from moorage.app.systems import admissions_of
from moorage.core.errors import InputError
from moorage.runtime.manifests.files import read
from moorage.runtime.manifests.offline import lint

TEXT = (EXAMPLE / "30-backend.yaml").read_text()
BACKEND = yaml.safe_load(TEXT)
SECRET = "apiVersion: v1\nkind: Secret\nmetadata: {name: planetexpress-bind, namespace: openstack}\n"
CONFIG_MAP = SECRET.replace("Secret", "ConfigMap")
CIPHERTEXT = "ENC[AES256_GCM,data:YWJj,iv:YWJj,tag:YWJj,type:str]"


@pytest.fixture
def findings(tmp_path):
    def of(text, *old):
        (tmp_path / "given.yaml").write_text(text)
        return lint_files([str(tmp_path / "given.yaml")], old).findings

    return of


@pytest.fixture
def folder(tmp_path):
    return shutil.copytree(EXAMPLE, tmp_path / "repo")


def contents(out):
    return {str(path.relative_to(out)): path.is_file() and path.read_bytes() for path in out.rglob("*")}


@pytest.mark.parametrize(
    ("text", "path", "words"),
    [
        (SECRET + "stringData: {password: 0123456}", "stringData[password]", "quotes"),
        (SECRET + "stringData: {password: no}", "stringData[password]", "quotes"),
        (SECRET + "stringData: {password: [hunter2]}", "stringData[password]", "quotes"),
        (SECRET + "stringData: {password: {hunter2}}", "stringData[password]", "quotes"),
        (SECRET + "stringData: hunter2", "stringData", "object"),
        (SECRET + "data: {password: hunter2}", "data[password]", "base64"),
        (SECRET + "stringdata: {password: hunter2}", "stringdata", "unknown field"),
        (SECRET + "stringData: {a/b: hunter2}", "data[a/b]", "config key"),
        (SECRET + "type: kubernetes.io/tls\nstringData: {tls.key: hunter2}", "data[tls.crt]", "Required"),
        (SECRET.replace("planetexpress-bind", "Bind"), "metadata.name", "RFC 1123"),
        (SECRET.replace("Secret", "secret"), "kind", "did you mean Secret?"),
        (CONFIG_MAP + "data: {port: 389}", "data[port]", "quotes"),
        (CONFIG_MAP + "binaryData: {a: '!'}", "binaryData[a]", "base64"),
        (TEXT.replace("metadata:", "metadata:\n  labels: {version: 1.5}"), "metadata.labels[version]", "quotes"),
        (TEXT.replace("metadata:", "metadata:\n  labels: {team: a b}"), "metadata.labels", "valid label"),
        (TEXT.replace("c5c3.io", "c5c3.com"), "apiVersion", BACKEND["apiVersion"]),
        (TEXT.replace("c5c3.io", "c3c5.io"), "apiVersion", BACKEND["apiVersion"]),
        (TEXT.replace(".openstack.c5c3.io", ".c5c3.io"), "apiVersion", BACKEND["apiVersion"]),
        (TEXT.replace("/v1alpha1", ""), "apiVersion", BACKEND["apiVersion"]),
    ],
)
def test_what_the_api_server_refuses_is_an_error(findings, text, path, words):
    (found,) = findings(text)
    assert (found.severity, found.path) == ("error", path)
    assert words in found.message
    assert not any(value in found.message for value in ("hunter2", "42798", "123456"))


@pytest.mark.parametrize(
    "text",
    [
        SECRET + "data:\n  a: |\n    YWJj\n    YWJj\n  empty:\nstringData: {b: '0123456'}",
        SECRET.replace("name: ", "creationTimestamp: null, generateName: "),
        CONFIG_MAP + "data:\n  run.sh: |\n    echo ${HOME}\n",
        TEXT.replace("metadata:", "metadata:\n  labels: {team: a}\n  finalizers: [mine]"),
        TEXT + "status: {conditions: [{type: Ready, status: 'True', reason: AllReady}]}",
        "apiVersion: cinder.openstack.org/v1beta1\nkind: Cinder\nmetadata: {name: theirs}",
        "apiVersion: keystone.openstack.org/v1beta1\nkind: Keystone\nmetadata: {name: theirs}",
        "apiVersion: v1\nkind: List\nitems:\n",
    ],
)
def test_what_the_api_server_accepts_has_no_finding(findings, text):
    assert findings(text) == ()


def test_an_immutable_secret_is_checked_against_the_stored_one(findings, tmp_path):
    (tmp_path / "old.yaml").write_text(SECRET + "immutable: true\ndata: {a: YWJj}")
    assert findings(SECRET + "immutable: true\nstringData: {a: abc}", str(tmp_path / "old.yaml")) == ()
    (found,) = findings(SECRET + "immutable: true\nstringData: {a: new}", str(tmp_path / "old.yaml"))
    assert (found.path, found.rule) == ("data", "FieldValueForbidden")


def test_an_unquoted_password_that_looks_like_a_tag_is_not_shown(findings):
    with pytest.raises(InputError, match="in quotes") as caught:
        findings(SECRET + "stringData:\n  password: !hunter2")
    assert "hunter2" not in str(caught.value)


def test_every_placeholder_is_reported_and_no_part_of_a_password(findings):
    ldap = BACKEND["spec"]["ldap"] | {"url": "ldap://${LDAP_HOST}", "suffix": "${SUFFIX:=dc=x}"}
    backend = yaml.safe_dump(BACKEND | {"spec": BACKEND["spec"] | {"ldap": ldap}})
    found = findings(SECRET + "stringData: {a: '${PW:-hunter2}', b: 'x${hunter2}', c: '$${NO}'}\n---\n" + backend)
    paths = [item.path for item in found if item.rule == "Placeholder"]
    assert paths == ["stringData[a]", "stringData[b]", "spec.ldap.suffix", "spec.ldap.url"]
    assert all(item.path for item in found)
    assert "hunter2" not in str(found)


@pytest.mark.parametrize(
    "written",
    [
        TEXT.encode("utf-8-sig"),
        b"# first file\n---\n" + TEXT.encode("utf-8-sig"),
        TEXT.replace("\n", "\r\n").encode("utf-16"),
        json.dumps(BACKEND, indent="\t").encode("utf-8-sig"),
        (json.dumps({"apiVersion": "v1", "kind": "List", "items": []}) + json.dumps(BACKEND, indent=2)).encode(),
        json.dumps({**BACKEND, "kind": "KeystoneIdentityBackendList", "items": [{"metadata": BACKEND["metadata"], "spec": BACKEND["spec"]}]}).encode(),
        ("--- {apiVersion: v1, kind: List, items: []}\n---\n" + TEXT).encode(),
        TEXT.replace("type: LDAP", "type: !!binary TERBUA==").encode(),
    ],
    ids=["bom", "joined-bom", "utf-16", "json-tabs", "json-stream", "typed-list", "empty-list", "binary"],
)  # fmt: skip
def test_forms_that_kubectl_reads_give_the_same_object(tmp_path, written):
    (tmp_path / "a.yaml").write_bytes(written)
    assert [item.object for item in read([str(tmp_path)])] == [BACKEND]


@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ("apiVersion:", "```yaml\napiVersion:", "Markdown"),
        ("  type:", "\ttype:", "a tab"),
        ("  type:", "\xa0\xa0type:", "non-breaking space"),
        ("  type:", "  \u200btype:", "zero width space"),
        ("type: LDAP", "type:\xa0LDAP", "non-breaking space"),
        ("type: LDAP", "type: {{ .Values.type }}", "template"),
    ],
)
def test_a_tab_an_invisible_space_or_a_template_is_named(findings, old, new, words):
    with pytest.raises(InputError, match=rf"given.yaml:\d+:\d+: .*{words}"):
        findings(TEXT.replace(old, new))


def test_an_invisible_space_after_a_password_is_a_warning(findings):
    (found,) = findings(SECRET + "stringData:\n  password: hunter2\xa0\n")
    assert (found.severity, found.path, found.rule) == ("warning", "stringData[password]", "InvisibleCharacter")


def test_a_non_breaking_space_is_a_warning_in_a_dn_but_not_in_a_description(findings):
    text = TEXT.replace("The crew", "The\xa0crew").replace("ou=people", "ou=our\xa0people", 1)
    assert [item.path for item in findings(text) if item.rule == "InvisibleCharacter"] == ["spec.ldap.users.treeDN"]


def test_kustomize_and_helm_files_are_skipped_with_a_note(moorage, folder):
    others = {
        "kustomization.yaml": "resources: [30-backend.yaml]\npatches: [{path: patch.yaml}]",
        "patch.yaml": yaml.safe_dump(BACKEND | {"spec": {"domain": {"description": "x"}}}),
        "ops.json": '[{"op": "remove", "path": "/metadata/labels"}]',
        "mkdocs.yml": "key: !ENV NAME",
        "chart/Chart.yaml": "apiVersion: v2\nname: chart",
        "chart/values.yaml": "kind: DaemonSet\nreplicas: 2",
        "chart/templates/backend.yaml": "{{- if .Values.on }}\n" + TEXT + "{{- end }}",
    }
    (folder / "chart/templates").mkdir(parents=True)
    for name, text in others.items():
        (folder / name).write_text(text)
    done = moorage("lint", folder, "--strict", "-o", "json")
    result = json.loads(done.stdout)
    assert (done.returncode, result["objects"]) == (0, 2)
    assert {note["file"] for note in result["notes"]} == {str(folder / name) for name in others}
    assert "values.yaml: note: skipped" in moorage("lint", folder / "chart/values.yaml").stderr
    (folder / "broken.yaml").write_text(TEXT.replace("apiVersion", "apiversion"))
    assert moorage("lint", folder).returncode == 2


@pytest.mark.parametrize(
    ("rest", "message"),
    [
        (f"stringData:\n  username: a\n  password: {CIPHERTEXT}\nsops: {{version: 3.9.0}}", "encrypted with SOPS"),
        (f"data:\n  username: {CIPHERTEXT}\n  password: {CIPHERTEXT}", "encrypted with SOPS"),
        ("stringData: {username: a, password: 0123456}", "put it in quotes"),
        ("stringData:\n  username: a\n  password: &hunter2", "reads no value"),
    ],
)
def test_ciphertext_and_numbers_are_never_rendered_as_a_password(moorage, folder, tmp_path, rest, message):
    admin = SECRET.replace("planetexpress-bind", "keystone-admin") + "stringData: {password: x}\n---\n"
    (folder / "10-secrets.yaml").write_text(admin + SECRET + rest)
    done = moorage("render", folder, "--out", "out")
    assert done.returncode == 1
    assert message in done.stderr
    written = contents(tmp_path / "out")
    assert written
    assert not any(
        data and (b"ENC[" in data or b"42798" in data or b"password = None" in data) for data in written.values()
    )


@pytest.mark.slow
def test_render_deletes_its_stale_files_and_no_others(moorage, folder, tmp_path):
    out = tmp_path / "out"
    assert moorage("render", folder, "--out", out).returncode == 0
    (folder / "30-backend.yaml").write_text(TEXT.replace("name: planetexpress\n", "name: renamed\n"))
    (out / "openstack/secret/mine.yaml").write_text("mine")
    moorage("render", folder, "--out", out)
    moorage("render", folder, "--out", "fresh")
    assert contents(out) == contents(tmp_path / "fresh") | {"openstack/secret/mine.yaml": b"mine"}

    edited = out / "openstack/files/keystone-domains/keystone.renamed.conf"
    edited.write_text("edited")
    (out / "openstack/deployment").rename(tmp_path / "moved")
    (out / "openstack/deployment").symlink_to(tmp_path / "moved")
    done = moorage("render", folder / "10-secrets.yaml", "--out", out)
    assert f"{edited}: note: " in done.stderr
    assert list((tmp_path / "moved").iterdir())
    left = {name for name, data in contents(out).items() if data}
    assert left == {".moorage-render", "openstack/secret/mine.yaml", str(edited.relative_to(out))}


@pytest.mark.slow
def test_render_and_diff_print_admission_warnings(moorage, folder, served):
    (folder / "30-backend.yaml").write_text(TEXT + "  extraOptions: {user_x: y1}\n")
    done = moorage("render", folder, "--out", "out", "-o", "json")
    assert (done.returncode, [item["path"] for item in json.loads(done.stdout)["warnings"]]) == (
        0,
        ["spec.extraOptions"],
    )
    assert "openstack/planetexpress: warning: spec.extraOptions" in done.stderr

    declare(served, [])
    (folder / "20-keystone.yaml").write_text(
        (EXAMPLE / "20-keystone.yaml").read_text().replace("metadata:", "metadata:\n  finalizers: [mine]")
    )
    done = moorage("diff", folder, "--kubeconfig", served.kubeconfig, "-o", "json")
    assert [item["path"] for item in json.loads(done.stdout)["warnings"]] == [
        "metadata.finalizers",
        "spec.extraOptions",
    ]
    assert 'openstack/keystone: warning: metadata.finalizers: "mine"' in done.stderr


def test_each_backend_is_compared_only_with_those_it_can_conflict_with():
    (admission,) = admissions_of({BACKEND["kind"]})
    compared = []

    def validate(review):
        compared.extend(other["metadata"]["name"] for other in review.siblings)
        return admission.validate(review)

    spec = BACKEND["spec"]
    backends = [
        BACKEND | {"metadata": {"name": f"b{n}"}, "spec": spec | {"domain": {"name": f"d{n % 50}"}}} for n in range(51)
    ]
    result = lint([("", 0, obj) for obj in backends], (), [replace(admission, validate=validate)])
    assert compared == ["b0"]
    assert [(item.name, item.path) for item in result.findings] == [("b50", "spec.domain.name")]


def test_the_index_hides_no_warning_between_rbd_backends():
    example = yaml.safe_load((EXAMPLE.parent / "cinder-backends/rbd.yaml").read_text())
    cinder = next(item.object for item in read([str(EXAMPLE.parent / "cinder")]) if item.kind == "Cinder")
    cinder["spec"]["backup"] = {
        "enabled": True,
        "ceph": {
            name: example["spec"]["rbd"][name] for name in ("pool", "user", "monitors", "networks", "keySecretRef")
        },
    }
    backends = []
    for number, (user, uuid, secret) in enumerate(2 * list(product("ab", "12", "cd"))):
        rbd = {
            "pool": f"p{number % 15}",
            "user": user,
            "secretUUID": str(UUID(uuid * 32)),
            "keySecretRef": {"name": secret},
        }
        spec = example["spec"] | {"rbd": example["spec"]["rbd"] | rbd}
        backends.append(
            ("", number, example | {"metadata": {"name": f"b{number}", "namespace": "openstack"}, "spec": spec})
        )
    admissions = admissions_of({"Cinder", "CinderBackend"})
    found = lint(backends, [cinder], admissions).findings
    assert {item.path for item in found} == {"spec.rbd.pool", "spec.rbd.secretUUID", "spec.rbd.keySecretRef"}
    assert found == lint(backends, [cinder], [replace(item, meets=None) for item in admissions]).findings
