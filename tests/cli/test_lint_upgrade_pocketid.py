"""`lint --upgrade` lists the lines that Pocket-ID's resources need. tests/e2e/pocketid runs the upgrade."""

import pytest
import yaml

from moorage.app.offline.lint import lint_files

DEPLOYED = {"encryptionKey": {"generate": True}, "allowedNamespaces": []}
SMTP = {"host": "mail.example.org", "from": "id@example.org"}
API = {"resource": "https://orders.example.org", "deletionPolicy": "Retain"}


@pytest.mark.parametrize(
    ("kind", "spec", "lines"),
    [
        ("Instance", {"encryptionKey": {"generate": True}}, {"spec.allowedNamespaces": 'allowedNamespaces: ["*"]'}),
        ("Instance", DEPLOYED | {"smtp": SMTP}, {"spec.smtp.tls": "tls: none"}),
        ("Instance", DEPLOYED | {"smtp": SMTP | {"tls": "starttls"}}, {}),
        ("API", API, {"spec.allowedNamespaces": 'allowedNamespaces: ["*"]'}),
        ("API", API | {"allowedNamespaces": ["*"]}, {}),
        ("UserGroup", {}, {"metadata.annotations": 'pocketid.internal/delete-from-pocket-id: "true"'}),
        ("User", {}, {"spec.deletionPolicy": "deletionPolicy: Orphan"}),
        ("User", {"deletionPolicy": "Orphan"}, {}),
        ("User", {"deletionPolicy": "Delete"}, {}),
        ("OIDCClient", {}, {}),
    ],
)
def test_omitted_field_is_listed_with_its_line(tmp_path, kind, spec, lines):
    manifest = {"apiVersion": "pocketid.internal/v1alpha1", "kind": f"PocketID{kind}", "metadata": {"name": "main"}}
    (tmp_path / "given.yaml").write_text(yaml.safe_dump({**manifest, "spec": spec}))

    findings = lint_files([str(tmp_path)], (), upgrade=True).findings

    assert [item for item in findings if item.severity == "error"] == []
    assert {item.path: item.message.split("`")[-2] for item in findings if item.rule == "Upgrade"} == lines
