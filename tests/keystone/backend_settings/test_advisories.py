"""Warnings about the release of a federated backend's Keystone."""

import pytest
from tests.keystone.plan.clouds import oidc

from moorage.keystone.backend_settings.compare.advisories import warnings
from moorage.keystone.types.backend import KIND


@pytest.mark.parametrize(("tag", "warns"), [("27.0.2", True), ("28.0.0", True), ("28.0.1", False), ("30.0.0", False)])
def test_release_that_keeps_former_groups(tag, warns):
    found = warnings(KIND.parse(oidc()).spec, "keystone", tag)

    assert any("default_authorization_ttl" in warning for warning in found) == warns
