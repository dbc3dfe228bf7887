"""The prediction of dropped values. tests/e2e/sign_on/test_bearer.py sends the same values through Apache."""

import pytest
from tests.keystone.backend.claim_values import DROPPED, KEPT
from tests.keystone.external.federated import oidc, saml

from moorage.keystone.backend_settings.federation.ambiguous_values import is_ambiguous
from moorage.keystone.backend_settings.mappings.simulation import try_backend
from moorage.keystone.types.backend import KIND


@pytest.mark.parametrize("value", [*DROPPED, *KEPT])
def test_only_values_that_keystone_misreads_are_ambiguous(value):
    assert is_ambiguous(value) is (value in DROPPED)


@pytest.mark.parametrize(("manifest", "key"), [(oidc, "OIDC-groups"), (saml, "MELLON_groups")])
@pytest.mark.parametrize(
    ("delimiter", "groups", "arrives"),
    [
        (None, ["lunch;ops", "eng", "qa"], "eng;qa"),
        (None, "lunch;ops", None),
        ("none", ["['ops']"], None),
        (";", "lunch;ops", "lunch;ops"),
    ],
)
def test_simulation_drops_them_unless_a_delimiter_is_stated(manifest, key, delimiter, groups, arrives):
    spec = KIND.parse(manifest(valueDelimiter=delimiter)).spec

    assert try_backend(spec, {"groups": groups}).claims.get(key) == arrives


def test_dropped_attribute_does_not_arrive_empty_behind_the_sidecar():
    manifest = saml(claim="HTTP_MELLON_GROUPS", forwardAttributes=["groups"])
    manifest["spec"]["keystoneRef"] = {"name": "keystone"}

    assert "HTTP_MELLON_GROUPS" not in try_backend(KIND.parse(manifest).spec, {"groups": "staff;blocked"}).claims
