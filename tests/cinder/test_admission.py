"""Admission of Cinder and CinderBackend, in the API server's order: defaults, schema, CEL, then the webhook.

A case lists the field paths of its `errors` and `warnings`, and `asserts` holds words from one of their messages.
"""

from datetime import UTC, datetime

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from tests.keystone import folders

from moorage.cinder import SYSTEM, catalog
from moorage.cinder.backend.admission import ADMISSION as BACKEND
from moorage.cinder.service.admission import ADMISSION as SERVICE
from moorage.cinder.service.validation import invariants
from moorage.runtime.manifests import files as manifest_files
from moorage.runtime.manifests.offline import lint
from moorage.schema.fielderror import INDEX
from moorage.schema.review import Review
from moorage.schema.structural import check

NOW = datetime(2026, 11, 30, tzinfo=UTC)
BACKENDS = folders.cases(folders.CASES / "cinder-backend" / "admission")
SERVICES = folders.cases(folders.CASES / "cinder-service" / "admission")
PRINTED = folders.CASES / "cinder-backend" / "with-status.yaml"
"""Manifests as they are copied from documentation: their conditions lack the required lastTransitionTime."""


def case_named(place, name):
    (folder,) = (folders.CASES / place / "admission").glob(f"*-{name}")
    return folders.plain(folder / "given.yaml")


def complete(admission, obj):
    whole = admission.default(obj)
    admission.kind.structural.default(whole)
    return whole


@pytest.mark.parametrize("folder", BACKENDS + SERVICES)
def test_a_case_gets_its_verdict(folder, update_cases):
    case = folders.plain(folder / "given.yaml")
    stored = [*case.get("siblings", ()), *(case[name] for name in ("old", "parent") if name in case)]
    findings = lint([("", 1, case["object"])], stored, SYSTEM.admissions).findings
    errors = [item.message for item in findings if item.severity == "error"]
    warnings = [item.message for item in findings if item.severity == "warning"]

    assert {item.path for item in findings if item.severity == "error"} == set(case["errors"]), errors
    assert [text.partition(": ")[0] for text in warnings] == case["warnings"], warnings
    assert case["asserts"] in "\n".join(errors or warnings)
    assert "hunter2" not in "\n".join(errors + warnings)

    admission = BACKEND if case["object"]["kind"] == "CinderBackend" else SERVICE
    old = complete(admission, case["old"]) if "old" in case else None
    by_schema = check(admission.kind.structural, complete(admission, case["object"]), old).errors
    layer = "schema" if by_schema else "webhook" if errors else ""
    verdict = {"refusedBy": layer, "errors": errors, "warnings": warnings}
    folders.compare(folder, {"verdict.yaml": folders.text(verdict)}, update=update_cases)


def repeated_by_the_webhook(folder):
    """The rules on updates, option lengths and the form of a name are left to the API server."""
    return "old" not in folders.plain(folder / "given.yaml") and not folder.name.endswith(
        ("-257", "-1025", "name-uppercase")
    )


@pytest.mark.parametrize("folder", [item for item in BACKENDS if repeated_by_the_webhook(item.values[0])])
def test_the_backend_webhook_alone_refuses_the_same_fields(folder):
    case = folders.plain(folder / "given.yaml")
    verdict = BACKEND.judge(Review("CREATE", BACKEND.default(case["object"]), None, (), NOW))
    assert {error.place.removesuffix("[]") for error in verdict.errors} == {
        INDEX.sub("", path) for path in case["errors"]
    }


@pytest.mark.parametrize(
    "folder", [item for item in BACKENDS if "siblings" in folders.plain(item.values[0] / "given.yaml")]
)
def test_the_index_finds_every_sibling_that_matters(folder):
    case = folders.plain(folder / "given.yaml")
    obj, siblings = BACKEND.default(case["object"]), tuple(map(BACKEND.default, case["siblings"]))
    indexed = tuple(other for other in siblings if set(BACKEND.meets(obj)) & set(BACKEND.meets(other)))
    assert BACKEND.judge(Review("CREATE", obj, None, indexed, NOW)) == BACKEND.judge(
        Review("CREATE", obj, None, siblings, NOW)
    )


def test_lint_ignores_status_and_defaults_two_fields():
    result = lint(
        [(item.file, item.document, item.object) for item in manifest_files.read([str(PRINTED)])], (), [BACKEND]
    )
    assert result.findings == ()
    nfs, rbd = result.admitted
    assert "status" not in nfs
    assert nfs["spec"]["nfs"]["mountOptions"] == "nfsvers=4.1,soft,timeo=30,retrans=2"
    assert rbd["spec"]["rbd"]["clusterName"] == "ceph"
    assert set(nfs["spec"]) == {"cinderRef", "type", "nfs"}


def test_an_update_cannot_forge_the_installed_release():
    case = case_named("cinder-service", "downgrade")
    forged = case["object"] | {"status": {"installedRelease": "2026.1"}}
    assert [item.path for item in lint([("", 1, forged)], [case["old"]], [SERVICE]).findings] == case["errors"]


@pytest.mark.parametrize("admission", SYSTEM.admissions, ids=lambda item: item.kind.kind)
@pytest.mark.parametrize("spec", [None, [], "text", {"nfs": "text", "rbd": [], "database": "text"}])
def test_defaulting_accepts_input_that_no_schema_has_checked(admission, spec):
    assert admission.default({"metadata": {"name": "a"}, "spec": spec})["metadata"] == {"name": "a"}


@settings(deadline=None)
@given(st.sampled_from(["volume_driver", "NAS_HOST", "nfs_mount_options"]), st.text(" \t\n\u00a0=-", max_size=3))
def test_no_spelling_of_a_denied_option_is_admitted(name, noise):
    obj = BACKEND.default(case_named("cinder-backend", "nfs-before-its-cinder")["object"])
    for key in (name + noise, noise + name):
        obj["spec"]["extraOptions"] = {key: "x"}
        assert not BACKEND.judge(Review("CREATE", obj, None, (), NOW)).ok


@pytest.mark.parametrize("name", ["schedule", "complete"])
def test_the_controller_repeats_the_checks_of_the_webhook(name):
    case = case_named("cinder-service", name)
    messages = [
        error.message for error in invariants.errors(SERVICE.kind.parse(complete(SERVICE, case["object"])).spec)
    ]
    assert [text.partition(": ")[0] for text in messages] == case["errors"]


def test_the_catalog_knows_backend_options_and_sections():
    keys = ["rbd_pool", "backend_host", "reserved_percentage", "rbd_keyring_conf", "RBD_POOL", "report_interval"]
    assert catalog.unknown_backend_options(keys) == ["RBD_POOL", "rbd_keyring_conf", "report_interval"]
    names = "default backend coordination nova glance database cors profiler ssl barbican vault privsep healthcheck"
    assert set(names.split()) <= catalog.reserved_sections()
    cinder = SERVICE.kind.parse(complete(SERVICE, case_named("cinder-service", "config-misspelt")["object"]))
    assert catalog.is_unknown(cinder, "DEFAULT", "default_volum_type")
    assert not catalog.is_unknown(cinder, "DEFAULT", "default_volume_type")


@pytest.mark.parametrize(
    "status",
    [
        {"installedRelease": "2026.2"},
        {"installedRelease": "2026.1", "targetRelease": "2026.2", "upgradePhase": "Migrating"},
    ],
)
def test_a_late_way_back_needs_the_annotation(status):
    case = case_named("cinder-service", "downgrade")
    for name, release, tag in (("old", "2026.2", "29.0.0"), ("object", "2026.1", "28.0.0")):
        case[name]["spec"] |= {"openStackRelease": release, "image": {"repository": "moorage/cinder", "tag": tag}}

    def findings():
        return lint([("", 1, case["object"])], [case["old"] | {"status": status}], SYSTEM.admissions).findings

    [refusal] = findings()
    assert (refusal.severity, refusal.path) == ("error", "spec.openStackRelease")
    assert "force-image-tag=28.0.0" in refusal.message

    case["object"]["metadata"]["annotations"] = {"moorage.internal/force-image-tag": "28.0.0"}
    assert not findings()
