"""Decision rules for a client's settings and allowed groups.

Groups are set before the restriction is enabled, so that permitted users stay logged in. An unresolved reference never
lifts a restriction.
"""

from collections.abc import Iterable
from typing import Final

from moorage.core.outcome import Stalled, Waiting
from moorage.pocketid.client_settings import PROTECTIONS, SETTINGS, Setting
from moorage.pocketid.oidcclient.plans import Part, SetGroups, UpdateClient
from moorage.pocketid.oidcclient.rule import Decision, Rule, fault_outcome, stop_on_failure, unresolved_outcome
from moorage.pocketid.oidcclient.state import ClientState, Found
from moorage.pocketid.rest.models import SHORT_NOTES
from moorage.pocketid.rest.version import UNSUPPORTED_TTL, Feature, Support
from moorage.pocketid.restrictions import RESTRICTION_KEPT
from moorage.pocketid.types.oidcclient import POLICY_REFUSAL

from .desired import differing, managed_fields, notes_fit, supports, unsent
from .kept_restrictions import consent_of, kept_restrictions

OPENING: Final = "Opening"
OPENING_HELD: Final = "OpeningHeldBack"


def groups_are_set(state: ClientState) -> Decision:
    client = state.found
    if client is None or client.group_ids is None:
        return None

    desired = state.groups.desired_for(client)
    if desired is None or desired == client.group_ids:
        return None

    plan = SetGroups(tuple(sorted(desired)))
    return _not_applied("the groups", Part.GROUPS, state) if plan in state.done else plan


def groups_are_resolved(state: ClientState) -> Decision:
    if faults := state.groups.faults or state.groups.unready:
        present = (state.found.group_ids if state.found else None) or frozenset()
        return unresolved_outcome(faults[0], present.difference(state.groups.ids), state.groups.references, state)
    if state.groups.pending and not state.groups.ids:
        names = ", ".join(state.groups.pending)
        message = (
            f"PocketIDUserGroup {names} lists this client and is not in Pocket-ID yet;"
            " until then the restriction stays as it is"
        )
        return Waiting("ReconcileError", message, after=state.settings.resync)
    return None


def report_loss_of_last_group(state: ClientState) -> Decision:
    is_restricted = state.found is not None and state.found.is_group_restricted
    was_revoked = bool(state.groups.revoked) and is_restricted
    if not state.groups.vanished and not was_revoked:
        return None

    message = (
        "this client has lost its last group, which opens it to nobody else. List a group in spec.allowedUserGroups,"
        " or the client in a group. To open it to all users, declare spec.allowAllUsers: true"
    )
    return Waiting("UserGroupNotFound", message, after=state.settings.resync)


def hold_opening(state: ClientState) -> Decision:
    if not state.groups.hold:
        return None
    message = f"no group lists this client any more, but its groups keep their access for now: {state.groups.hold}"
    return Waiting(OPENING_HELD, message, after=state.settings.resync)


def delay_opening(state: ClientState) -> Decision:
    """Wait before lifting a restriction: a client that moves between two groups' lists is briefly in neither."""
    if not state.groups.opens_in:
        return None
    message = "no groups are listed any more: the client opens to all users in a few seconds unless a group is added"
    return Waiting(OPENING, message, after=state.groups.opens_in)


def settings_are_current(state: ClientState) -> Decision:
    client = state.found
    if client is None:
        return None
    changes = differing(state, client)
    if Part.GROUPS in state.failures or _without_groups(state):
        changes = tuple(name for name in changes if name != "isGroupRestricted")
    if not changes:
        return None

    managed = managed_fields(state, client)
    plan = UpdateClient({name: managed[name] for name in changes})
    if any(isinstance(item, UpdateClient) and item.changes == changes for item in state.done):
        return _not_applied(", ".join(changes), Part.CONFIG, state)
    return plan


def _without_groups(state: ClientState) -> bool:
    client = state.found
    groups = state.groups
    return client is not None and bool(groups.restricted) and client.group_ids != frozenset(groups.ids)


def _not_applied(what: str, part: Part, state: ClientState) -> Decision:
    """Report a write that the readback does not reflect."""
    if isinstance(state.lookup, Found) and state.lookup.dirty:
        return None
    return Waiting(part.reason, f"Pocket-ID did not apply {what}", after=state.settings.resync)


def keys_are_public(state: ClientState) -> Decision:
    return fault_outcome(state.identities.fault, state) if state.identities.fault else None


def server_has_the_restrictions(state: ClientState) -> Decision:
    """Report a restriction that the server would silently drop. No client is created without it."""
    if state.client.spec.claim_mapping_policy_ref is not None:  # it was stored before Moorage's CRD was installed
        return Stalled(Part.CONFIG.reason, POLICY_REFUSAL)
    return _first_unsupported(state, PROTECTIONS)


def server_has_the_features(state: ClientState) -> Decision:
    """Report other fields that the server would silently drop."""
    if unsent(state):
        return unsupported(state, "federatedIdentities[].publicKeys", Feature.PUBLIC_KEYS)
    if not notes_fit(state):
        return unsupported(state, f"notes with more than {SHORT_NOTES} characters", Feature.NOTES)
    return _first_unsupported(state, SETTINGS)


def _first_unsupported(state: ClientState, settings: Iterable[Setting]) -> Decision:
    for setting in settings:
        is_declared = setting.value(state.client.spec) != setting.default
        if setting.feature and is_declared and not supports(state, setting.feature):
            return unsupported(state, setting.field, setting.feature)
    return None


def report_disabled_client(state: ClientState) -> Decision:
    """No field enables a client, so that an emergency stop on the admin page holds."""
    if state.found is None or not state.found.raw.get("disabled"):
        return None
    message = "the client is disabled in Pocket-ID, so nobody can log in. To use it, enable it there"
    return Waiting(RESTRICTION_KEPT, message, after=state.settings.resync)


def report_kept_restrictions(state: ClientState) -> Decision:
    kept = kept_restrictions(state, state.found)
    return Waiting(RESTRICTION_KEPT, consent_of(state).message(kept), after=state.settings.resync) if kept else None


def unsupported(state: ClientState, field: str, feature: Feature) -> Waiting:
    version = state.instance.version if state.instance else None
    needed = f"spec.{field} needs Pocket-ID {feature.release}"
    match version.supports(feature) if version else Support.BY_READBACK:
        case Support.NO:
            message = f"{needed}; the server has {version.text if version else ''} and would ignore it"
        case Support.YES if (since := state.unsupported.get(feature)) is not None:
            times = f"at {since:%H:%M} UTC; retrying at {since + UNSUPPORTED_TTL:%H:%M} UTC"
            message = (
                f"{needed}; the server reports version {version.text if version else ''} but ignored the field {times}"
            )
        case _:
            message = f"{needed}; the server does not report its version and ignored the field"
    return Waiting("UnsupportedVersion", message, after=state.settings.resync)


CONFIG_RULES: Final[tuple[Rule, ...]] = (
    stop_on_failure(Part.CONFIG),
    settings_are_current,
    keys_are_public,
    server_has_the_restrictions,
    server_has_the_features,
    report_disabled_client,
    report_kept_restrictions,
)
GROUP_RULES: Final[tuple[Rule, ...]] = (
    stop_on_failure(Part.GROUPS),
    groups_are_set,
    groups_are_resolved,
    report_loss_of_last_group,
    hold_opening,
    delay_opening,
)
