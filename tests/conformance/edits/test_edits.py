"""Emptying or removing a list, map or block gives the object that creating the edited manifest gives."""

import json
from typing import NamedTuple

import pytest
from jsonpatch import make_patch
from tests.conformance.edits.paths import (
    ANY,
    at,
    declared,
    dotted,
    emptied,
    filled,
    matches,
    removed,
    replaced,
    spec_schema,
)
from tests.conformance.edits.samples import samples

from moorage.app.systems import KINDS

NO_SAMPLE = {
    "Cinder": {"spec.database.embedded": "Cinder refuses an embedded database"},
    "PocketIDOIDCClient": {"spec.claimMappingPolicyRef": "It is refused"},
}
REFUSED_AS_EDITS = {
    "remove spec.targetClusterRef",
    "remove spec.federatedIdentities.0.publicKeys",
    "empty spec.federatedIdentities.0.publicKeys",
}
"""Edits that are refused, although the edited manifest is valid for a new object."""

pytestmark = pytest.mark.timeout(600)
every_kind = pytest.mark.parametrize("kind", KINDS, ids=lambda kind: kind.kind)


class Edit(NamedTuple):
    name: str
    before: dict
    after: dict
    needs_fields: bool
    """Whether the edited part is a block with a required field, such as a reference to a Secret."""


def blocks_with_required_fields(kind):
    """The items of lists are left out, because they are edited only as a part of their list."""
    found = declared(spec_schema(kind.crd()))
    return [pattern for pattern, schema in found if schema.get("required") and pattern[-1] != ANY]


def edits_of(kind):
    """Empty and remove each path in the first sample that has it. A path is tested again where it is an only child."""
    with_required = blocks_with_required_fields(kind)
    tested = set()

    for sample in samples(kind):
        for path in filled(sample["spec"]):
            is_only_child = len(at(sample, path[:-1])) == 1
            if (path, is_only_child) in tested or isinstance(path[-1], int):
                continue

            tested.add((path, is_only_child))
            needs_fields = any(matches(pattern, path) for pattern in with_required)
            yield Edit(f"empty {dotted(path)}", sample, emptied(sample, path), needs_fields)
            yield Edit(f"remove {dotted(path)}", sample, removed(sample, path), needs_fields)


def originals(edits):
    return list({edit.before["metadata"]["name"]: edit.before for edit in edits}.values())


def apply_on_server(server, edits, _expected):
    for manifest in originals(edits):
        assert server.apply(manifest).refusal == ""

    return [server.apply(edit.after, dry_run=True).spec for edit in edits]


def apply_on_client(server, edits, expected):
    """kubectl prints the objects only if it applies all of them, so the invalid edits get a run of their own."""
    created = server.kubectl_apply(originals(edits))
    assert created.code == 0, created.errors

    if invalid := [edit.after for edit, spec in zip(edits, expected, strict=True) if spec is None]:
        refused = server.kubectl_apply(invalid, "--dry-run=server")
        assert (refused.code, refused.output) == (1, "")

    if not (valid := [edit.after for edit, spec in zip(edits, expected, strict=True) if spec is not None]):
        return expected

    applied = server.kubectl_apply(valid, "--dry-run=server", "--output=json")
    assert applied.code == 0, applied.errors

    printed = json.loads(applied.output)
    objects = iter(printed.get("items", [printed]))
    return [None if spec is None else next(objects).get("spec", {}) for spec in expected]


def differences(server, kind, edits):
    """Describe each edit whose result is not that of creating the edited manifest. A spec of None is a refusal."""
    expected = [None if edit.name in REFUSED_AS_EDITS else server.create(edit.after).spec for edit in edits]

    for apply in (apply_on_server, apply_on_client):
        try:
            found = apply(server, edits, expected)
        finally:
            server.delete_all(kind)

        for edit, stored, new in zip(edits, found, expected, strict=True):
            if stored != new:
                yield f"{apply.__name__}: {edit.name}: {_contrast(stored, new)}"


def _contrast(stored, new):
    if stored is None or new is None:
        return "only the edit is refused" if stored is None else "only a new object is refused"
    return f"a new object differs by {make_patch(stored, new)}"


@every_kind
def test_samples_fill_every_list_and_map(kind):
    paths = {path for sample in samples(kind) for path in filled(sample["spec"])}
    patterns = [pattern for pattern, _ in declared(spec_schema(kind.crd()))]

    missing = {dotted(pattern) for pattern in patterns if not any(matches(pattern, path) for path in paths)}

    assert missing == set(NO_SAMPLE.get(kind.kind, ())), "add the field to samples.py"


@pytest.mark.parametrize(
    "server",
    [
        pytest.param("kube_apiserver", marks=pytest.mark.conformance),
        pytest.param("ours", marks=pytest.mark.acceptance),  # takes twice as long
    ],
    indirect=True,
)
@every_kind
def test_edited_lists_and_maps_equal_new_ones(server, kind):
    edits = [edit for edit in edits_of(kind) if not edit.needs_fields]

    assert list(differences(server, kind, edits)) == []


@pytest.mark.acceptance
@pytest.mark.parametrize(
    "kind", [kind for kind in KINDS if blocks_with_required_fields(kind)], ids=lambda kind: kind.kind
)
def test_edited_blocks_with_required_fields_equal_new_ones(server, kind):
    edits = [edit for edit in edits_of(kind) if edit.needs_fields]

    assert list(differences(server, kind, edits)) == []


@every_kind
def test_duplicates_in_sets_and_keyed_lists_are_refused(server, kind):
    lists = declared(kind.schema()["properties"]["spec"])
    unique = [path for path, schema in lists if schema.get("x-kubernetes-list-type") in ("set", "map")]

    for pattern in unique:
        path = tuple(0 if step == ANY else step for step in pattern)
        sample = next(sample for sample in samples(kind) if path in filled(sample["spec"]))
        first = at(sample, path)[0]
        twice = replaced(sample, path, [first, first])

        field = dotted(path).replace(".0", "[0]")
        assert f"{field}[1]: Duplicate value" in server.create(twice).refusal
