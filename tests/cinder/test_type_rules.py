"""Admission of a backend's volume types."""

import pytest
from tests.cinder.harness import example

from moorage.cinder import SYSTEM
from moorage.runtime.manifests.offline import REMARK, lint

NVME = {"name": "nvme", "private": True}
STANDARD = {"name": "standard", "default": True}


def backend(name, *types, cinder="cinder"):
    [obj] = example("cinder-backends/nfs.yaml")
    obj["metadata"]["name"] = name
    obj["spec"]["nfs"]["path"] = f"/{name}"
    obj["spec"] |= {"cinderRef": {"name": cinder}, "volumeTypes": list(types)}
    return obj


def paths(severity, *objects):
    findings = lint([("", 1, obj) for obj in objects], [], SYSTEM.admissions).findings
    found = {item.message.partition(": ")[0] for item in findings if item.severity == severity}
    return {path.removeprefix("spec.volumeTypes") for path in found if path.startswith("spec.volumeTypes")}


@pytest.mark.parametrize(
    ("types", "expected"),
    [
        ([NVME, STANDARD | {"extraSpecs": {"RESKEY:availability_zones": "a"}}], set()),
        ([NVME, {"name": "NVMe"}], {"[1].name"}),
        ([{"name": "Fast SSD"}], set()),
        *(([{"name": name}], {"[0].name"}) for name in ("__DEFAULT__", "fast ", " fast", "fast\n", "f\u00e4st", "")),
        ([NVME | {"default": True}], {"[0].default"}),
        ([STANDARD, {"name": "other", "default": True}], {"[1].default"}),
        ([NVME | {"extraSpecs": {"volume_backend_name": "b"}}], {"[0].extraSpecs[volume_backend_name]"}),
        ([NVME | {"extraSpecs": {"moorage:removed": "true"}}], {"[0].extraSpecs[moorage:removed]"}),
        ([NVME | {"extraSpecs": {"a b": "1", "c": "x" * 256}}], {"[0].extraSpecs[a b]", "[0].extraSpecs[c]"}),
    ],
)
def test_one_backend(types, expected):
    assert paths("error", backend("a", *types)) == expected


@pytest.mark.parametrize(
    ("other", "expected"),
    [
        (backend("b", NVME), {"[0].name"}),
        (backend("b", {"name": "other", "default": True}), {"[0].default"}),
        (backend("b", NVME, STANDARD, cinder="second"), set()),
    ],
)
def test_two_backends(other, expected):
    assert paths("error", backend("a", {"name": "nvme", "default": True}), other) == expected


@pytest.mark.parametrize(
    ("after", "rules"), [({"name": "nvme"}, ["Warning"]), (NVME | {"private": False}, [REMARK]), (NVME, [])]
)
def test_omitted_privacy_draws_a_warning(after, rules):
    result = lint([("", 1, backend("a", after))], [backend("a", NVME)], SYSTEM.admissions)

    assert [(item.path, item.rule) for item in result.findings] == [
        ("spec.volumeTypes[0].private", rule) for rule in rules
    ]


def test_removing_the_configured_default_says_that_it_stays():
    *_, cinder = example("cinder/40-cinder.yaml")
    cinder["spec"]["extraConfig"] = {"DEFAULT": {"default_volume_type": "NVMe"}}

    result = lint([("", 1, backend("a"))], [cinder, backend("a", NVME)], SYSTEM.admissions)

    [finding] = result.findings
    assert (finding.rule, "default_volume_type" in finding.message) == ("Warning", True)
