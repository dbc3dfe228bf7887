"""`lint` says what to write in place of a natural mistake."""

import pytest
from tests.openstack.rendered_examples import linted

from moorage.app.offline.lint import lint_manifests
from moorage.runtime.manifests.files import Manifest

EXAMPLES = "keystone-ldap/*.yaml"


def group(**assignment):
    return {
        "KeystoneIdentityBackend": {"groups": [{"name": "staff", "roleAssignments": [{"role": "a", **assignment}]}]}
    }


@pytest.mark.parametrize(
    ("specs", "hint"),
    [
        ({"Keystone": {"extraConfig": {"token": {"expiration": 28800}}}}, "in quotes"),
        ({"Keystone": {"deployment": {"replicas": "1"}}}, "a number, without quotes"),
        ({"Keystone": {"cache": {"servers": "cache:11211"}}}, "write a list"),
        (group(project="research"), "{name: NAME}"),
        (group(domain="true"), "true or false"),
        (group(system=True), "extraRoleAssignments"),
    ],
)
def test_error_has_a_hint(specs, hint):
    assert any(hint in item.message for item in linted(EXAMPLES, **specs).findings if item.severity == "error")


@pytest.mark.parametrize(("is_enabled", "has_secret"), [(True, True), (True, False), (False, True)])
def test_rotated_password_must_not_be_declared(is_enabled, has_secret):
    result = linted(EXAMPLES, Keystone={"passwordRotation": {"enabled": is_enabled}})
    objects = [obj for obj in result.admitted if obj["kind"] == "Keystone"] + [*(result.others if has_secret else ())]

    findings = lint_manifests([Manifest("file", number, obj) for number, obj in enumerate(objects)], []).findings

    assert ("spec.passwordRotation" in {item.path for item in findings}) == (is_enabled and has_secret)
