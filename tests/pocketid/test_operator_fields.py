"""The CRDs accept every field in pocket-id-operator's CRDs."""

import csv
from pathlib import Path

import pytest

from moorage.pocketid import SYSTEM
from moorage.runtime.manifests.offline import lint

from .admission import BY_KIND, admit, complete

_LINES = (Path(__file__).parent / "data" / "pocketid-operator-fields.tsv").read_text().splitlines()
ROWS = list(csv.DictReader(_LINES[1:], delimiter="\t"))
SCHEMAS = {name: admission.kind.schema() for name, admission in BY_KIND.items()}
ANYTHING = {"x-kubernetes-preserve-unknown-fields": True}
NEEDED = {"PocketIDAPI spec", "PocketIDOIDCClient spec.federatedIdentities[].issuer"}
"""Required here but optional in pocket-id-operator, although nothing works without them."""
OTHER_DEFAULTS = {
    "PocketIDInstance spec.image",  # the chart sets it
    "PocketIDInstance spec.ldap.softDeleteUsers",  # the safer default
    "PocketIDInstance spec.persistence.enabled",  # the safer default
    "PocketIDInstance spec.trustedProxies.enabled",  # applied when the object is parsed
    "PocketIDUser spec.apiKeys[].description",  # names the other operator
    "PocketIDInstance spec.smtp.tls",  # the safer default
    # An omitted restriction must be distinguishable from a lifted one.
    "PocketIDInstance spec.ui.configDisabled",
    "PocketIDInstance spec.userManagement.allowOwnAccountEdit",
    "PocketIDInstance spec.userManagement.allowUserSignups",
    "PocketIDInstance spec.userManagement.emailsVerified",
    "PocketIDInstance spec.userManagement.requireUserEmail",
    "PocketIDOIDCClient spec.accessTokenDurationMinutes",
    "PocketIDOIDCClient spec.refreshTokenDurationMinutes",
    "PocketIDOIDCClient spec.pkceEnabled",
    "PocketIDOIDCClient spec.requiresReauthentication",
    "PocketIDOIDCClient spec.requiresPushedAuthorizationRequests",
    "PocketIDOIDCClient spec.federatedIdentities[].replayProtection",
    "PocketIDUser spec.disabled",
}


def lookup(row):
    """Return the schemas of the field's parent and of the field."""
    parent = node = SCHEMAS[row["kind"]]
    for part in row["path"].split("."):
        parent = node
        fallback = ANYTHING if node.get("x-kubernetes-preserve-unknown-fields") and "properties" not in node else None
        node = node.get("properties", {}).get(part.removesuffix("[]")) or node.get("additionalProperties") or fallback
        assert node is not None, f"{row['kind']} {row['path']} would be pruned"
        node = node["items"] if part.endswith("[]") else node
    return parent, node


@pytest.mark.parametrize("kind", sorted({row["kind"] for row in ROWS}))
def test_every_field_keeps_its_type_values_and_default(kind):
    for row in (row for row in ROWS if row["kind"] == kind):
        (parent, node), name = lookup(row), f"{kind} {row['path']}"
        assert node.get("type") in ((None, "object") if row["type"] == "any" else (None, row["type"])), name
        if row["enum"] and "enum" in node:
            assert set(row["enum"].split(",")) <= set(node["enum"]), name
        if not row["required"] and row["path"].rpartition(".")[2] in parent.get("required", ()):
            assert name in NEEDED or name.endswith(("Ref.name", "Refs[].name", "Clients[].name")), name
        if row["default"] and name not in OTHER_DEFAULTS:
            assert str(node.get("default")) == row["default"], name


@pytest.mark.parametrize("kind", ["PocketIDCustomScope", "PocketIDClaimMappingPolicy"])
def test_missing_kind_is_refused_as_unsupported(kind):
    obj = {"apiVersion": "pocketid.internal/v1alpha1", "kind": kind, "metadata": {"name": "main"}}

    (finding,) = lint([("", 0, obj)], (), SYSTEM.admissions).findings

    assert (finding.severity, finding.path) == ("error", "kind")
    assert finding.message.startswith(f"{kind} is not supported")


def test_a_client_needs_no_spec():
    admission = BY_KIND["PocketIDOIDCClient"]
    obj = {"apiVersion": "pocketid.internal/v1alpha1", "kind": "PocketIDOIDCClient", "metadata": {"name": "web"}}
    admission.kind.structural.default(obj)
    assert admit(admission, complete(admission, obj))[1] == []
    assert obj["spec"]["deletionPolicy"] == "Delete"


@pytest.mark.parametrize(
    ("spec", "path"),
    [
        ({"apiAccess": [{"builtIn": True}]}, "spec.apiAccess[0].builtIn"),
        ({"claimMappingPolicyRef": {"policyName": "Minimal"}}, "spec.claimMappingPolicyRef"),
    ],
)
def test_unsupported_field_of_a_client_is_refused_by_name(spec, path):
    kind = "PocketIDOIDCClient"
    obj = {"apiVersion": "pocketid.internal/v1alpha1", "kind": kind, "metadata": {"name": "wiki"}, "spec": spec}

    (finding,) = (item for item in lint([("", 0, obj)], (), SYSTEM.admissions).findings if item.path == path)

    assert finding.severity == "error"
    assert "not supported" in finding.message
