"""Admission of DelegatableService names the field at fault."""

from datetime import UTC, datetime
from pathlib import Path

import pytest
import yaml

from moorage.delegation.controller.admission import ADMISSION
from moorage.delegation.controller.types import ADOPT
from moorage.schema.review import Review

EXAMPLE = Path(__file__).parents[3] / "examples" / "delegation" / "heat.yaml"


def refused(**parts):
    obj = yaml.safe_load(EXAMPLE.read_text())
    obj = ADMISSION.default(obj | {name: obj[name] | values for name, values in parts.items()})
    return [error.path for error in ADMISSION.judge(Review("CREATE", obj, None, (), datetime.now(UTC))).errors]


@pytest.mark.parametrize(
    ("spec", "path"),
    [
        ({"name": "a/b"}, "name"),
        ({"spiffeIDs": ["spiffe://a/*/b"]}, "spiffeIDs[0]"),
        ({"spiffeIDs": ["spiffe://a/x", "spiffe://b/x"]}, "spiffeIDs"),
        ({"maxRoles": []}, "maxRoles"),
        ({"displayName": "a\nb"}, "displayName"),
        ({"credentialsSecretRef": {"name": "other/admin"}}, "credentialsSecretRef.name"),
        ({"onBehalfOf": True}, "maxOperationLifetimeSeconds"),
        ({"onBehalfOf": True, "maxOperationLifetimeSeconds": 900, "authMethod": "JWTSVID"}, "onBehalfOf"),
    ],
)
def test_an_invalid_field_is_named(spec, path):
    assert refused(spec=spec) == [f"spec.{path}"]


def test_a_display_name_may_have_a_no_break_space():
    assert refused(spec={"displayName": "Block\u00a0Storage"}) == []


def test_adoption_needs_a_client_id():
    assert refused(metadata={"annotations": {ADOPT: "true"}}) == [f"metadata.annotations[{ADOPT}]"]
