"""The nulls that server-side apply leaves for the mutating webhook, and those that users write."""

import pytest

from moorage.pocketid.types.instance import KIND
from moorage.schema.nulls import with_emptied_blocks, without_nulls

ROOT = KIND.structural.root


def applied(spec, fields, operation="Apply"):
    return {"metadata": {"managedFields": [{"operation": operation, "fieldsV1": {"f:spec": fields}}]}, "spec": spec}


def test_emptied_block_is_restored():
    obj = applied({"route": {"labels": None}}, {"f:route": {"f:labels": {}}})
    old = {"spec": {"route": {"labels": {"a": "b"}}}}

    assert with_emptied_blocks(ROOT, obj, old)["spec"] == {"route": {"labels": {}}}
    assert obj["spec"] == {"route": {"labels": None}}


@pytest.mark.parametrize(
    ("obj", "old_spec"),
    [
        pytest.param(applied({"ui": None}, {"f:ui": {}}), {}, id="new"),
        pytest.param(applied({"ui": None}, {"f:ui": {}}), {"ui": {}}, id="already-empty"),
        pytest.param(applied({"ui": None}, {"f:ui": {}}, "Update"), {"ui": {"appName": "a"}}, id="removed"),
        pytest.param(applied({"appUrl": None}, {"f:appUrl": {}}), {"appUrl": "https://a"}, id="scalar"),
        pytest.param(
            applied({"podTemplate": {"spec": None}}, {"f:podTemplate": {"f:spec": {}}}),
            {"podTemplate": {"spec": {"hostname": "a"}}},
            id="free-form",
        ),
    ],
)
def test_other_nulls_stay(obj, old_spec):
    assert with_emptied_blocks(ROOT, obj, {"spec": old_spec}) == obj


def test_only_declared_fields_of_the_spec_are_dropped():
    kept = {"podTemplate": {"spec": {"securityContext": None}}, "allowedNamespaces": [], "labels": {}}
    obj = {"metadata": None, "spec": kept | {"ui": None, "route": {"labels": None}}}

    assert without_nulls(ROOT, obj) == {"metadata": None, "spec": kept | {"route": {}}}
