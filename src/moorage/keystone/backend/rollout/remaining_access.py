"""Report which of a held edit's removals of access are not in effect."""

import shlex
from collections.abc import Iterator
from typing import Final

from moorage.core.meta import JsonObject
from moorage.keystone.backend_settings import causes
from moorage.keystone.backend_settings.compare.edits import changed_fields
from moorage.keystone.backend_settings.compare.effects import Effect, of_rules
from moorage.keystone.backend_settings.compare.ldap_lost_lines import OptionsEdit, path_of
from moorage.keystone.backend_settings.ldap.disabled_accounts import ENABLED_PREFIX
from moorage.keystone.delivery.records.accepted import accepted_backend
from moorage.keystone.mapping.rules import keystone_rules, value_entries
from moorage.keystone.roles.assignments import assignments_of
from moorage.keystone.types.backend import KeystoneIdentityBackend, Spec

from .identity_gate import gate, with_restored_rules
from .removals import with_shorter_sessions, without_removed_clients

_LIMITS: Final = ("user_filter", "group_filter", "query_scope", "group_ad_nesting", ENABLED_PREFIX)


def remaining_access(backend: KeystoneIdentityBackend) -> str:
    """Return the line with which a command ends, or "" if no removal waits."""
    held = backend.status.held_change
    fields = ", ".join(waiting_removals(backend))
    if held is None or not fields:
        return ""

    if gate(backend).removal:
        return f"{backend.key}: access remains until the removal in {fields} has been tested and rolled out"

    if all(item.cause in causes.TYPOS for item in held.each):
        fix = "correct or remove the new entry"
    elif backend.spec.ldap:  # Keystone cannot disable a directory's user, so offboarding would leave their login
        place = " and from each KeystoneProject that lists it" if backend.status.projects else ""
        fix = (
            f"remove the users' group from spec.groups{place}, which affects all of its members."
            " If the edit is a mistake, correct it instead. If it has other changes, you can also revert those"
        )
    else:
        offboard = f"moorage keystone offboard USER --domain {shlex.quote(backend.spec.domain.name)}"
        fix = f"revert the edit's other changes, or run `{offboard}`"

    return f"{backend.key}: access remains, because the removal in {fields} waits. To end it now, {fix}"


def applied_removals(backend: KeystoneIdentityBackend) -> str:
    """Return a line that shows that no removal waits, so that nobody forces a mistake to get a removal through.

    It is empty unless a directory's search has changed, because only then can a part of the edit have been rolled out.
    """
    record = backend.status.accepted
    if record is None or record.replaced_search is None:
        return ""

    accepted = accepted_backend(backend)
    if accepted is None or waiting_removals(backend):
        return ""

    fields = [path for path in changed_fields(accepted, backend) if path.startswith(("spec.ldap", "spec.extraOptions"))]
    return f"Of the LDAP settings, only these wait, and all others are in effect: {', '.join(fields)}" if fields else ""


def waiting_removals(backend: KeystoneIdentityBackend) -> list[str]:
    """Return the paths of the fields. An address or a lost line states no removal."""
    accepted = accepted_backend(backend)
    if accepted is None or backend.status.held_change is None or backend.metadata.deletion_timestamp:
        return []

    fields = [*(_of_directory if backend.spec.ldap else _of_provider)(accepted, backend)]

    # A directory's roles are revoked even while its recorded settings stay, so only a typo keeps them.
    drops_roles = not set(assignments_of(accepted.spec)) <= set(assignments_of(backend.spec))
    if causes.stored_hold(backend, causes.SUSPECTED_TYPO) or (drops_roles and not backend.spec.ldap):
        fields.append("spec.groups")
    return fields


def _of_directory(accepted: KeystoneIdentityBackend, declared: KeystoneIdentityBackend) -> Iterator[str]:
    edit = OptionsEdit.between(accepted.spec, declared.spec)
    rejection = declared.status.directory_rejection
    has_missing_tree = rejection is not None and rejection.reason == "BaseDNNotFound"

    for name in edit.changed:
        is_stated = name in (declared.spec.extra_options or {}) or not path_of(name).startswith("spec.extraOptions")
        if not is_stated or name in edit.omitted:
            continue

        if name.endswith("_tree_dn"):
            is_narrower = edit.after[name].endswith(f",{edit.before[name]}")
            is_wider = edit.before[name].endswith(f",{edit.after[name]}")
            if is_narrower or not (is_wider or has_missing_tree):
                yield path_of(name)
        elif name.startswith(_LIMITS) and Effect.CUTS_ACCESS in edit.effects(name):
            yield path_of(name)


def _of_provider(accepted: KeystoneIdentityBackend, declared: KeystoneIdentityBackend) -> Iterator[str]:
    yield from changed_fields(accepted, with_shorter_sessions(without_removed_clients(accepted, declared), declared))

    stated = with_restored_rules(accepted, declared)
    if Effect.CUTS_ACCESS in of_rules(_without_sources(accepted.spec), _without_sources(stated.spec)):
        yield "spec.mappings"


def _without_sources(spec: Spec) -> list[JsonObject]:
    """Return the rules without the names of the claims that fill placeholders. Reading another claim is no removal."""
    rules = keystone_rules(spec.mappings)
    for rule in rules:
        for entry in value_entries(rule):
            entry["type"] = ""
    return rules
