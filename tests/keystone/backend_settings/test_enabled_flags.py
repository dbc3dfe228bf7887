"""Admission refuses, or warns about, user_enabled_* options with which Keystone misreads who is enabled."""

import pytest

from moorage.keystone.backend_settings.ldap import variant as ldap
from moorage.keystone.types.backend import Spec


def findings(options):
    spec = {
        "keystoneRef": {"name": "keystone"},
        "domain": {"name": "lab"},
        "type": "LDAP",
        "ldap": {
            "url": "ldap://directory.example.org",
            "bindCredentialsSecretRef": {"name": "bind"},
            "suffix": "dc=lab",
            "users": {"treeDN": "ou=people,dc=lab"},
        },
        "extraOptions": {f"user_enabled_{name}": value for name, value in options.items()},
    }
    return list(ldap.check(Spec.model_validate(spec)))


@pytest.mark.parametrize(
    ("options", "option", "line"),
    [
        ({"attribute": "nsAccountLock", "invert": "true"}, "invert", 'user_enabled_default: "false"'),
        ({"attribute": "nsAccountLock"}, "attribute", 'user_enabled_invert: "true"'),
        ({"attribute": "loginDisabled"}, "attribute", 'user_enabled_invert: "true"'),
        ({"attribute": "nsAccountLock", "mask": "0"}, "attribute", 'user_enabled_invert: "true"'),
        ({"attribute": "userAccountControl"}, "attribute", 'user_enabled_mask: "2"'),
        ({"mask": "2"}, "mask", 'user_enabled_attribute: "userAccountControl"'),
    ],
)
def test_options_that_misread_every_directory_are_refused(options, option, line):
    (error,) = findings(options)

    assert error.path == f"spec.extraOptions[user_enabled_{option}]"
    assert line in error.detail


@pytest.mark.parametrize(
    "options",
    [
        {"attribute": "userAccountControl", "mask": "2"},
        {"attribute": "active", "default": "yes"},
        {"attribute": "retired", "invert": "true"},
    ],
)
def test_options_that_misread_only_entries_without_the_attribute_draw_a_warning(options):
    (warning,) = findings(options)

    assert warning.startswith("spec.extraOptions:")
    assert "user_enabled_default" in warning


@pytest.mark.parametrize(
    "options",
    [
        {},
        {"attribute": "active"},
        {"attribute": "nsAccountLock", "invert": "true", "default": "False"},
        {"attribute": "userAccountControl", "mask": "2", "default": "512"},
        {"emulation": "true", "invert": "true"},
    ],
)
def test_correct_options_get_no_warning(options):
    assert findings(options) == []
