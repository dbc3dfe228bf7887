"""Decision rules for a client's SCIM provider, API grants and logos. Each fails independently."""

from typing import Final

from moorage.core.outcome import Waiting
from moorage.pocketid.oidcclient.plans import (
    CreateScim,
    DeleteLogo,
    DeleteScim,
    Part,
    PushLogo,
    RemoveGrant,
    SetGrant,
    UpdateScim,
)
from moorage.pocketid.oidcclient.registration.decide_config import unsupported
from moorage.pocketid.oidcclient.registration.desired import supports
from moorage.pocketid.oidcclient.registration.kept_restrictions import consent_of
from moorage.pocketid.oidcclient.rule import (
    Decision,
    Rule,
    retry_failed_lookup,
    stop_on_failure,
    unresolved_outcome,
)
from moorage.pocketid.oidcclient.state import ClientState, certainly_undeclared
from moorage.pocketid.rest.models import Access, Client, Grant, ScimProvider
from moorage.pocketid.rest.oidc_clients import Side
from moorage.pocketid.rest.version import Feature
from moorage.pocketid.restrictions import RESTRICTION_KEPT, Restriction
from moorage.pocketid.types.client_access import Logo, Scim


def scim_is_known(state: ClientState) -> Decision:
    if state.scim.fault:
        return Waiting(Part.SCIM.reason, state.scim.fault, after=state.settings.resync)
    return retry_failed_lookup(Part.SCIM.reason, state.scim.lookup)


def server_has_the_scim_flags(state: ClientState) -> Decision:
    """Provision nothing that the spec excludes, which an older server would do."""
    for feature, is_set in _declared_flags(state).items():
        if is_set and not supports(state, feature):
            return unsupported(state, f"scim.{feature.member}", feature)
    return None


def scim_is_as_declared(state: ClientState) -> Decision:
    """Create, update or delete the provider, including one that an interrupted reconcile left unrecorded."""
    scim = state.scim
    desired = state.client.spec.scim
    if state.found is None or not scim.queried:
        return None
    if desired is None:
        return DeleteScim(scim.provider.id) if scim.provider is not None else None

    flags = _declared_flags(state)
    if scim.provider is None:
        return CreateScim(desired.endpoint, scim.token, flags)

    has_its_flags = flags.items() <= _flags_of(scim.provider).items()
    if scim.provider.endpoint == desired.endpoint and scim.token_is_current and has_its_flags:
        return None

    plan = UpdateScim(scim.provider.id, desired.endpoint, scim.token, flags)
    if plan not in state.done:
        return plan
    return Waiting(Part.SCIM.reason, "Pocket-ID did not apply spec.scim", after=state.settings.resync)


def report_kept_scim_flags(state: ClientState) -> Decision:
    provider = state.scim.provider
    if provider is None:
        return None

    declared = _declared_flags(state)
    kept = [
        Restriction.of(f"scim.{feature.member}", True, False)
        for feature, is_set in _flags_of(provider).items()
        if is_set and feature not in declared
    ]
    return Waiting(RESTRICTION_KEPT, consent_of(state).message(kept), after=state.settings.resync) if kept else None


def _declared_flags(state: ClientState) -> dict[Feature, bool]:
    scim = state.client.spec.scim
    return {} if scim is None else _flags_of(scim)


def _flags_of(scim: Scim | ScimProvider) -> dict[Feature, bool]:
    flags = {
        Feature.SCIM_DISABLED: scim.disabled,
        Feature.SCIM_SKIP_GROUPS: scim.skip_groups,
        Feature.SCIM_SKIP_CERT_VERIFY: scim.skip_cert_verify,
    }
    return {feature: is_set for feature, is_set in flags.items() if is_set is not None}


SCIM_RULES: Final[tuple[Rule, ...]] = (
    stop_on_failure(Part.SCIM),
    scim_is_known,
    server_has_the_scim_flags,
    scim_is_as_declared,
    report_kept_scim_flags,
)


def grants_are_known(state: ClientState) -> Decision:
    return retry_failed_lookup(Part.ACCESS.reason, state.apis.grants)


def grants_are_as_declared(state: ClientState) -> Decision:
    """Set declared grants and revoke the others. An unresolved entry keeps its grant, unless the API disallows it."""
    if not isinstance(state.apis.grants, tuple):
        return None
    held = {grant.api.id: grant.access for grant in state.apis.grants if grant.access.grants_anything}
    desired = desired_access(state)
    for id, access in desired.items():
        plan = SetGrant(id, access)
        had = held.get(id, Access())
        if had != access and plan not in state.done and state.apis.narrowed.get(id) != (access, had):
            return plan

    return revoke_undeclared_grants(state)


def revoke_undeclared_grants(state: ClientState) -> Decision:
    grants = state.apis.grants if isinstance(state.apis.grants, tuple) else ()
    held = [grant.api.id for grant in grants if grant.access.grants_anything]
    desired = desired_access(state)

    revocable = certainly_undeclared(held, state.apis.references) | state.apis.disallowed
    beyond = [id for id in held if id not in desired and id in revocable]
    undeclared = (id for id in beyond if RemoveGrant(id) not in state.done)
    return next((RemoveGrant(id) for id in undeclared if state.client.owns_access), None)


def desired_access(state: ClientState) -> dict[str, Access]:
    """Merge the declared entries into one grant per API."""
    found: dict[str, Access] = {}
    for need in state.apis.desired:
        before = found.get(need.api_id, Access())
        found[need.api_id] = Access(
            before.user_delegated or need.access.user_delegated,
            before.client or need.access.client,
            before.user_delegated_permissions | need.access.user_delegated_permissions,
            before.client_permissions | need.access.client_permissions,
        )
    return found


def apis_are_resolved(state: ClientState) -> Decision:
    apis = state.apis
    if not apis.faults:
        return None

    grants = apis.grants if isinstance(apis.grants, tuple) else ()
    present = [grant.api.id for grant in grants if grant.access.grants_anything]
    return unresolved_outcome(apis.faults[0], present, apis.references, state)


def nothing_is_narrowed(state: ClientState) -> Decision:
    """Report grants that the server silently reduced, such as client access for a public client."""
    if not isinstance(state.apis.grants, tuple):
        return None
    held: dict[str, Grant] = {grant.api.id: grant for grant in state.apis.grants}
    for need in state.apis.desired:
        grant = held.get(need.api_id)
        if grant is None or grant.access != desired_access(state)[need.api_id]:
            message = f"Pocket-ID granted less access to PocketIDAPI {need.name} than is declared"
            return Waiting(Part.ACCESS.reason, message, after=state.settings.resync)
    return None


ACCESS_RULES: Final[tuple[Rule, ...]] = (
    stop_on_failure(Part.ACCESS),
    grants_are_known,
    grants_are_as_declared,
    apis_are_resolved,
    nothing_is_narrowed,
)


SIDES: Final[tuple[Side, ...]] = ("light", "dark")

_LOGO: Final = Logo()

_NAME_PLACEHOLDER: Final = "{{name}}"


def logo_url(state: ClientState, side: Side) -> str:
    """Use the deprecated field, then the resource's template, then the operator's. Empty if none is set."""
    spec = state.client.spec
    logo = state.client.spec.logo or _LOGO
    as_is, own, default = {
        "light": (spec.logo_url, logo.logo_url, state.settings.light_logo),
        "dark": (spec.dark_logo_url, logo.dark_logo_url, state.settings.dark_logo),
    }[side]
    if as_is:
        return as_is
    generates = logo.auto_generate
    if generates is None:  # An operator-wide default must not destroy a logo that someone uploaded.
        generates = state.settings.autogenerate_logos and not _is_uploaded(state, side)
    template = own or (default if generates else "")
    return template.replace(_NAME_PLACEHOLDER, logo.name_override or state.client.metadata.name)


def _has_logo(client: Client, side: Side) -> bool:
    return client.has_logo if side == "light" else client.has_dark_logo


def _is_uploaded(state: ClientState, side: Side) -> bool:
    """Whether the server has a logo that this resource did not set."""
    return state.found is not None and _has_logo(state.found, side) and not state.applied(side)


def logos_are_current(state: ClientState) -> Decision:
    """Update each logo. Only logos that this resource set are ever deleted."""
    client = state.found
    if client is None:
        return None
    return next((plan for side in SIDES if (plan := _logo_plan(state, client, side)) is not None), None)


def _logo_plan(state: ClientState, client: Client, side: Side) -> PushLogo | DeleteLogo | None:
    url = logo_url(state, side)
    applied = state.applied(side) or ""
    if not url or (url in state.refused_logos and applied != url):
        return DeleteLogo(side) if applied else None
    if url == applied and (_has_logo(client, side) or url in state.refused_logos):
        return None
    plan = PushLogo(side, url)
    return None if plan in state.done else plan


LOGO_RULES: Final[tuple[Rule, ...]] = (stop_on_failure(Part.LOGOS), logos_are_current)
