"""`lint --upgrade` lists the lines that Pocket-ID's resources need."""

import pytest
import yaml

from moorage.app.offline.lint import lint_files

API = {"resource": "https://orders.example.org"}
DELETE_LINE = 'pocketid.internal/delete-from-pocket-id: "true"'


@pytest.mark.parametrize(
    ("kind", "spec", "lines"),
    [
        ("Instance", {"encryptionKey": {"generate": True}}, {}),
        ("API", API, {"metadata.annotations": DELETE_LINE}),
        ("API", API | {"deletionPolicy": "Retain"}, {}),
        ("UserGroup", {}, {"metadata.annotations": DELETE_LINE}),
        ("User", {}, {}),
        ("OIDCClient", {"allowedUserGroups": []}, {"spec.allowedUserGroups": "allowAllUsers: true"}),
        ("OIDCClient", {}, {}),
    ],
)
def test_omitted_field_is_listed_with_its_line(tmp_path, kind, spec, lines):
    manifest = {"apiVersion": "pocketid.internal/v1alpha1", "kind": f"PocketID{kind}", "metadata": {"name": "main"}}
    (tmp_path / "given.yaml").write_text(yaml.safe_dump({**manifest, "spec": spec}))

    findings = lint_files([str(tmp_path)], (), upgrade=True).findings

    assert [item for item in findings if item.severity == "error"] == []
    assert {item.path: item.message.split("`")[-2] for item in findings if item.rule == "Upgrade"} == lines
    assert "Upgrade" not in {item.rule for item in lint_files([str(tmp_path)], ()).findings}
