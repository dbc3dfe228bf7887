"""Build LDAP specs and their edits from Keystone's option names. None omits an option."""

from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER

from moorage.apiserver.patch import merge_patch
from moorage.keystone.backend_settings.compare.ldap_lost_lines import OptionsEdit
from moorage.keystone.backend_settings.ldap.variant import OPTIONS, BindCredentials, section
from moorage.keystone.types.backend import Spec

BIND = BindCredentials(CORP_READER, CORP_PASSWORD)
_PATHS = {option.name: option.path.split(".")[1:] for option in OPTIONS}
_USUAL = {
    "url": "ldap://directory.test",
    "suffix": CORP,
    "user_tree_dn": f"ou=people,{CORP}",
    "user_id_attribute": "uid",
    "user_name_attribute": "uid",
}


def ldap_spec(groups=None, **options):
    ldap = {"bindCredentialsSecretRef": {"name": "bind"}}
    spec = {"keystoneRef": {"name": "keystone"}, "domain": {"name": "corp"}, "type": "LDAP", "ldap": ldap}

    for name, value in (_USUAL | options).items():
        patch = value
        for key in reversed(_PATHS.get(name, ["extraOptions", name])):
            patch = {key: patch}
        spec = merge_patch(spec, patch)

    return Spec.model_validate(spec | {"groups": groups})


def options_edit(before, after):
    old, new = ldap_spec(**before), ldap_spec(**after)
    return OptionsEdit(*(section(spec.ldap, spec.extra_options or {}, BIND, None) for spec in (old, new)), new)
