"""List the differences from the LDAP settings in use that hold an adoption back."""

from collections.abc import Iterator
from typing import Final

from moorage.core.edits import Edit
from moorage.core.meta import JsonObject
from moorage.core.urls import without_user
from moorage.keystone.backend.reconcile.adoption.changes import may
from moorage.keystone.backend.reconcile.ldap.state import DirectoryState
from moorage.keystone.backend.settings.compare.effects import Effect, of_option
from moorage.keystone.backend.settings.ldap.stored import effective_options
from moorage.keystone.backend.settings.ldap.variant import OPTIONS
from moorage.openstack.identity.directory import public_user_id

_FIELDS: Final = {option.name: option.path for option in OPTIONS} | {
    "user": "spec.ldap.bindCredentialsSecretRef",
    "driver": "spec.type",
}


def config_changes(stored: JsonObject, desired: JsonObject) -> Iterator[Edit]:
    """Yield the options that affect users, and those that the manifest only fails to repeat."""
    before = effective_options(stored)
    after = effective_options(desired)
    for name in sorted(before | after):
        old = before.get(name, "")
        new = after.get(name, "")
        effects = of_option(name, before, after)
        if effects or (old != new and name not in desired["ldap"]):
            effect = may(*effects) if effects else "the option would be removed"
            path = _FIELDS.get(name, f"spec.extraOptions[{name}]")
            yield Edit(f"{path} ({name})" if name in _FIELDS else path, *_shown(name, old, new), effect)


def _shown(name: str, old: str, new: str) -> tuple[str, str]:
    if name == "user":  # comes from a Secret
        return "the stored bind DN", "another"
    return (without_user(old), without_user(new)) if name == "url" else (old, new)


def file_changes(state: DirectoryState) -> Iterator[Edit]:
    """Yield an edit unless the declared settings are shown to give users the same IDs as the installed file.

    The installed file cannot be read, but a user's ID is a hash of the domain and the ID attribute's value.
    """
    probed = state.directory
    ldap = state.in_effect.spec.ldap
    if state.external is None or ldap is None:
        return

    values = probed.user_ids if probed else ()
    expected = {public_user_id(state.domain_id, value) for value in values}
    if not expected.isdisjoint(state.external.user_ids):
        return

    if not expected:
        effect = "user IDs cannot be compared, because the test before rollout finds no user"
    elif not state.external.user_ids:
        effect = "user IDs cannot be compared, because Keystone does not find a user whom spec.ldap.users admits"
    else:
        effect = may(Effect.CHANGES_USER_IDS)
    yield Edit("spec.ldap.users.idAttribute", "the installed file's", ldap.users.id_attribute or "cn", effect)
