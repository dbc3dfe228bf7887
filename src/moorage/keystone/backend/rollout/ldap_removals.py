"""Roll out the parts of a held LDAP edit that only remove access, so that they need not wait for the rest.

Each part in turn is added to the settings in effect, and takes the place of the declared settings. It is then tested
and rolled out like any edit. Once `status.accepted` has it or its test has failed, the declared settings return.
"""

from collections.abc import Iterator
from typing import Final, NamedTuple

from moorage.core.digest import json_digest
from moorage.core.edits import HeldChange, combined
from moorage.core.health import PROBE_AT
from moorage.core.holds import unless_forced
from moorage.keystone.backend_settings import causes
from moorage.keystone.backend_settings.compare.effects import Effect, enables_everyone
from moorage.keystone.backend_settings.compare.ldap_lost_lines import OptionsEdit, path_of
from moorage.keystone.backend_settings.ldap.disabled_accounts import EVERYONE_ENABLED, enabled_options
from moorage.keystone.delivery.records.accepted import with_fields
from moorage.keystone.types.backend import KeystoneIdentityBackend, Spec

_FOUND_BY_RECONCILE: Final = (causes.DIRECTORY_REJECTS, causes.TRIAL_FAILED, causes.UNUSABLE_SETTINGS)
"""The spec alone does not show these holds, so they are read from the status."""
_ONLY_CUTS: Final = {Effect.CUTS_ACCESS}


class Removal(NamedTuple):
    """One part of a held edit that only removes access.

    Args:
        accepted: the backend with the settings in effect and this part.
        held: the hold of the whole edit.
        fields: the parts that have failed their test, followed by this one.
        edit: identifies the edit. Another one gives the failed parts a new test.
    """

    accepted: KeystoneIdentityBackend
    held: HeldChange
    fields: tuple[str, ...]
    edit: str

    def in_effect(self, declared: KeystoneIdentityBackend) -> KeystoneIdentityBackend:
        """Return the backend to roll out. It has no trace of the hold, which concerns other settings."""
        rejections = [item for item in declared.status.rejections or () if item.cause not in _FOUND_BY_RECONCILE]
        status = declared.status.model_copy(
            update={"held_change": None, "directory_rejection": None, "rejections": tuple(rejections)}
        )
        return with_fields(self.accepted, groups=declared.spec.groups).model_copy(update={"status": status})

    def rejected(self, why: str) -> HeldChange:
        message = f"{self.fields[-1]} also fails its test with the settings in effect: {why}"
        return HeldChange(causes.REMOVAL_REJECTED, "", message, self.fields, rejects=self.edit)


def next_removal(
    accepted: KeystoneIdentityBackend, declared: KeystoneIdentityBackend, held: HeldChange | None
) -> Removal | None:
    """Return the part to roll out now, if there is one. `held` is the hold that the spec alone shows."""
    held = held or _stored_hold(declared)
    if held is None or declared.metadata.deletion_timestamp or declared.spec.ldap is None:
        return None

    edit = json_digest([declared.metadata.generation, declared.metadata.annotations.get(PROBE_AT), held.revision])
    rejections = (item.to_change() for item in declared.status.rejections or () if item.settings == edit)
    failed = next((rejection.fields for rejection in rejections), ())
    blames_secret = any(path.endswith("SecretRef") for path in held.fields)

    for path, spec in _narrowed(accepted.spec, declared.spec, reads_flag=declared.status.disabled_accounts is not None):
        is_whole_edit = (spec.ldap, spec.extra_options) == (declared.spec.ldap, declared.spec.extra_options)
        is_held_itself = is_whole_edit and not blames_secret
        if path not in failed and not is_held_itself:
            return Removal(accepted.model_copy(update={"spec": spec}), held, (*failed, path), edit)

    return None


def _stored_hold(backend: KeystoneIdentityBackend) -> HeldChange | None:
    """Return the hold of the current generation's LDAP settings, unless it is being forced."""
    if backend.status.observed_generation != backend.metadata.generation:
        return None

    held = combined(causes.stored_hold(backend, cause) for cause in _FOUND_BY_RECONCILE)
    return unless_forced(held, backend.metadata.annotations)


def _narrowed(running: Spec, declared: Spec, *, reads_flag: bool) -> Iterator[tuple[str, Spec]]:
    """Yield each field that removes access, and the running settings with that removal.

    `reads_flag` means that the directory has a flag for disabled accounts. Reading another one could enable them.
    """
    edit = OptionsEdit.between(running, declared)

    if query := _narrower_filter(edit, "user"):
        yield path_of("user_filter"), _with_search(running, "users", filter=query)
    if "group_tree_dn" in edit.in_effect and (query := _narrower_filter(edit, "group")):
        yield path_of("group_filter"), _with_search(running, "groups", filter=query)

    flag = enabled_options(declared.extra_options or {})
    running_options = running.extra_options or {}
    running_flag = enabled_options(running_options)
    has_no_flag = running_flag == EVERYONE_ENABLED if running_flag else not reads_flag
    if flag and has_no_flag and edit.changes_enabled_flag and not enables_everyone(edit.after):
        options = {name: value for name, value in running_options.items() if name not in running_flag} | flag
        yield path_of(min(flag)), running.model_copy(update={"extra_options": options})

    if edit.effects("user_tree_dn") == _ONLY_CUTS:
        yield path_of("user_tree_dn"), _with_search(running, "users", tree_dn=edit.declared["user_tree_dn"])


def _narrower_filter(edit: OptionsEdit, kind: str) -> str:
    """Return a filter that excludes whomever either filter does, or "" if the declared one removes nobody."""
    name = f"{kind}_filter"
    effects = edit.effects(name)
    if Effect.CUTS_ACCESS not in effects:
        return ""
    if effects == _ONLY_CUTS:
        return edit.declared[name]

    may_be_for_other_tree = Effect.WIDENS_ACCESS in edit.effects(f"{kind}_tree_dn")
    return "" if may_be_for_other_tree else f"(&{edit.in_effect[name]}{edit.declared[name]})"


def _with_search(running: Spec, block: str, **fields: str) -> Spec:
    assert running.ldap is not None
    changed = getattr(running.ldap, block).model_copy(update=fields)
    return running.model_copy(update={"ldap": running.ldap.model_copy(update={block: changed})})
