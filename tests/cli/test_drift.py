"""A manifest is stored as written, or admission and lint warn."""

import json

import pytest
from tests.keystone.backend.harness import backend

from moorage.app.offline.lint import lint_files, lint_manifests
from moorage.app.systems import admissions_of
from moorage.pocketid.types.oidcclient import KIND, REFRESH, REGENERATE, ROTATE
from moorage.runtime.manifests.files import Manifest
from moorage.runtime.manifests.offline import kinds_in
from moorage.runtime.webhook.review import mutate


def client(name="app", annotations=None, **spec):
    metadata = {"name": name, "annotations": annotations or {}}
    return {"apiVersion": KIND.resource.api_version, "kind": KIND.kind, "metadata": metadata, "spec": spec}


@pytest.mark.parametrize(
    ("kind", "spec", "expected"),
    [
        ("Keystone", {"database": {}, "deployment": {"replicas": 0}}, ["0 counts as unset, and becomes 3"]),
        ("Keystone", {"uwsgi": {"processes": 0}}, ["0 counts as unset, and becomes 2"]),
        ("Keystone", {"cache": {"servers": []}}, ["[] counts as unset, and is dropped"]),
        ("Keystone", {"deployment": {"priorityClassName": ""}}, []),
        ("KeystoneIdentityBackend", {"saml": {"identityProviderName": ""}}, ['"" counts as unset, and becomes "a"']),
    ],
)
def test_webhook_warns_about_a_replaced_value(kind, spec, expected):
    obj = {"apiVersion": "keystone.openstack.c5c3.io/v1alpha1", "kind": kind, "metadata": {"name": "a"}, "spec": spec}
    admission = next(item for item in admissions_of(kinds_in([obj])) if item.kind.kind == kind)

    response = mutate({"operation": "CREATE", "object": obj}, admission)

    assert response["allowed"]
    for text, warning in zip(expected, response.get("warnings", ()), strict=True):
        assert text in warning


@pytest.mark.parametrize(
    ("name", "spec", "expected"),
    [
        (REGENERATE, {}, [ROTATE]),
        (REFRESH, {}, ["at every sync"]),
        (ROTATE, {}, []),
        (ROTATE, {"secret": {"storeClientSecret": False}}, ["has no effect"]),
    ],
)
def test_lint_warns_about_a_request_that_does_not_act_once(name, spec, expected):
    findings = lint_manifests([Manifest("app.yaml", 1, client(annotations={name: "true"}, **spec))], ()).findings

    for text, finding in zip(expected, findings, strict=True):
        assert finding.severity == "warning"
        assert text in finding.message


@pytest.mark.parametrize("prune", [False, True])
def test_lint_reports_a_removed_object(tmp_path, prune):
    for name in ("kept", "removed"):
        (tmp_path / f"{name}.yaml").write_text(json.dumps(client(name)))

    result = lint_files([str(tmp_path / "kept.yaml")], [str(tmp_path)], prune=prune)

    assert [item.file for item in (*result.findings, *result.notes)] == [str(tmp_path / "removed.yaml")]
    assert result.valid(strict=True) is not prune


@pytest.mark.parametrize(("policy", "effect"), [("Delete", "that deletes"), ("Retain", "that keeps")])
def test_lint_says_what_a_prune_destroys(tmp_path, policy, effect):
    directory = backend("corp", "corp")
    directory["spec"]["domain"]["deletionPolicy"] = policy
    keystone = directory | {"kind": "Keystone", "spec": {"deletionPolicy": policy}}
    for number, manifest in enumerate((client("kept"), client(deletionPolicy=policy), directory, keystone)):
        (tmp_path / f"{number}.yaml").write_text(json.dumps(manifest))

    result = lint_files([str(tmp_path / "0.yaml")], [str(tmp_path)], prune=True)

    assert [effect in finding.message for finding in result.findings] == [True] * 3
