"""The starter manifests of `moorage init`."""

import base64
import json
import re
import struct

import pytest
import yaml

from moorage.app.offline.lint import lint_manifests
from moorage.app.starters import STARTERS, starter_file
from moorage.app.systems import KINDS
from moorage.core.unfilled import MARKER
from moorage.runtime.manifests import files as manifest_files

CEPH_KEY = base64.b64encode(struct.pack("<HIIH", 1, 1, 0, 16) + bytes(range(16))).decode()


def findings(text):
    result = lint_manifests(manifest_files.parsed(text, "starter"), ())
    assert result.objects == 1
    return result.findings


@pytest.mark.parametrize("name", [None, "no"])
@pytest.mark.parametrize("starter", STARTERS)
def test_a_starter_passes_lint_once_its_placeholders_are_filled(starter, name):
    _, text = starter_file(starter, name, name and "123")
    unfilled = [finding for finding in findings(text) if finding.severity == "error"]
    assert [finding.rule for finding in unfilled] == ["Unfilled"] * len(MARKER.findall(text))
    assert findings(MARKER.sub(CEPH_KEY, text)) == ()


@pytest.mark.parametrize("starter", sorted(STARTERS.keys() - {"pocketidinstance"}))
def test_the_commented_settings_are_valid(starter):
    text = MARKER.sub(CEPH_KEY, starter_file(starter, None, None)[1])
    uncommented = re.sub(r"(?m)^( +)# ( *(?:- |[a-z]\w*:))", r"\1\2", text)
    assert [finding for finding in findings(uncommented) if finding.severity == "error"] == []


@pytest.mark.parametrize("kind", [kind.kind for kind in KINDS])
def test_every_kind_has_a_starter(kind):
    assert [*yaml.safe_load_all(starter_file(kind.upper(), None, None)[1])][-1]["kind"] == kind


def test_the_keystone_starter_needs_no_edit_and_has_a_fresh_password(moorage):
    first, second = moorage("init", "keystone").stdout, moorage("init", "keystone").stdout
    assert json.loads(moorage("lint", "-", "--strict", "-o", "json", given=first).stdout)["valid"]
    namespace, secret, keystone = yaml.safe_load_all(first)
    assert namespace["metadata"]["name"] == "openstack"
    assert keystone["metadata"] == {"name": "keystone", "namespace": "openstack"}
    assert secret["stringData"]["password"] not in second


def test_files_are_private_and_never_overwritten(moorage, tmp_path):
    assert moorage("init", "keystone", "--out", "cloud").returncode == 0
    file = tmp_path / "cloud" / "keystone.yaml"
    written = file.read_text()
    assert file.stat().st_mode & 0o777 == 0o600
    assert moorage("init", "keystone", "--out", "cloud").returncode == 0
    for other_content in (("-n", "other"), ("--public-url", "https://127.0.0.1/v3")):
        assert moorage("init", "keystone", "--out", "cloud", *other_content).returncode == 2
    assert file.read_text() == written


def test_a_guessed_service_is_reported(moorage):
    moorage("init", "keystone", "--out", ".")
    assert "warning" not in moorage("init", "ldap", "--out", ".").stderr

    moorage("init", "externalkeystone", "--out", ".")
    assert "warning" in moorage("init", "oidc", "--out", ".").stderr


@pytest.mark.parametrize(
    "words", [["nova"], ["ldap", "--name", "../x"], ["ldap", "--name", ""], ["ldap", "-n", "a: b"]]
)
def test_bad_input_is_refused(moorage, words):
    done = moorage("init", *words)
    assert (done.returncode, done.stdout) == (2, "")


@pytest.mark.parametrize(
    ("parent", "starter", "field", "kind"),
    [
        ("externalkeystone", "ldap", "keystoneRef", {"kind": "ExternalKeystone"}),
        ("externalkeystone", "oidc", "keystoneRef", {"kind": "ExternalKeystone"}),
        ("externalkeystone", "saml", "keystoneRef", {"kind": "ExternalKeystone"}),
        ("keystone", "ldap", "keystoneRef", {}),
        ("cinder", "rbd", "cinderRef", {}),
    ],
)
def test_a_backend_refers_to_the_service_in_its_folder(moorage, tmp_path, parent, starter, field, kind):
    (tmp_path / "draft.yaml").write_text("{")
    moorage("init", parent, "--name", "east", "--namespace", "clouds", "--out", ".")
    moorage("init", starter, "--name", "new", "--out", ".")

    text = (tmp_path / f"{starter}-new.yaml").read_text()
    *_, backend = yaml.safe_load_all(text)
    assert backend["spec"][field] == {"name": "east", **kind}
    assert backend["metadata"]["namespace"] == "clouds"
    assert findings(MARKER.sub(CEPH_KEY, text)) == ()
