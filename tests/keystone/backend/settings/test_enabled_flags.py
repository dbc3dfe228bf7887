"""Admission warns about user_enabled_* options with which Keystone misreads who is enabled."""

import pytest

from moorage.keystone.backend.settings.ldap import variant as ldap
from moorage.keystone.types.backend import Spec


def warnings(options):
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
    ("options", "fix"),
    [
        ({"attribute": "nsAccountLock", "invert": "true"}, "user_enabled_default"),
        ({"attribute": "nsAccountLock"}, "user_enabled_invert"),
        ({"attribute": "userAccountControl"}, "user_enabled_mask"),
        ({"attribute": "userAccountControl", "mask": "2"}, "user_enabled_default"),
        ({"attribute": "active", "default": "yes"}, "user_enabled_default"),
    ],
)
def test_a_misread_flag_names_the_option_to_set(options, fix):
    (warning,) = warnings(options)
    assert warning.startswith("spec.extraOptions:")
    assert fix in warning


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
    assert warnings(options) == []
