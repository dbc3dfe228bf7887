"""Rules for DomainReady."""

from typing import Final

from moorage.core.outcome import Failed, Outcome, Stalled, Waiting
from moorage.core.reclaim import RECLAIM
from moorage.keystone.backend.reconcile.adoption.succession import Claim, claim_to, held_succession, lineage_is_current
from moorage.keystone.backend.reconcile.plan import CreateDomain, DomainPlan, UpdateDomain
from moorage.keystone.backend.reconcile.rule import OBJECT_POLL, POLL, RuleResult, Rules, evaluate
from moorage.keystone.backend.reconcile.state import DEFAULT_DOMAIN_ID, BackendState, Lookup, domain_id_of
from moorage.keystone.backend_settings.causes import outcome_of
from moorage.keystone.connection.reference import MISSING_KIND


def domain_step[State: BackendState](
    state: State, domain_rules: Rules[State], config_rules: Rules[State]
) -> RuleResult:
    """Evaluate the domain rules, and turn a failure during a rollout into polling.

    With a backoff, the status would report that rollout long after its end.
    """
    result = evaluate(domain_rules, state)
    if not isinstance(result, Failed):
        return result

    config = evaluate(config_rules, state)
    if isinstance(config, Waiting) and config.reason == "WaitingForRollout":
        return Waiting(result.reason, result.message, after=POLL, keep=result.keep)
    return result


def lineage_step[State: BackendState](state: State, domain_rules: Rules[State], result: RuleResult) -> RuleResult:
    """Tag the domain if `result` leaves nothing else to do, so that a failure to write the tag delays nothing."""
    if state.failure is not None or not isinstance(result, Outcome):
        return None
    if isinstance(result, Waiting) and result.after == 0.0:
        return None  # the status must record an intent first
    return lineage_is_current(state) if evaluate(domain_rules, state) is None else None


def keystone_exists(state: BackendState) -> RuleResult:
    """Wait until the referenced Keystone exists.

    No polling is needed: the Keystone watch triggers a reconcile.
    """
    if state.keystone is not None:
        return None
    hint = f"; {MISSING_KIND}" if state.other_kind_exists else ""
    return Waiting(
        "KeystoneNotFound", f"{state.in_effect.spec.keystone_ref.label} does not exist in this namespace{hint}"
    )


def keystone_is_not_terminating(state: BackendState) -> RuleResult:
    if state.keystone is None or not state.keystone.terminating:
        return None
    return Waiting("WaitingForKeystoneAPI", f"Keystone {state.keystone.name} is being deleted", keep=True)


def keystone_api_is_ready(state: BackendState, after: float | None = None) -> RuleResult:
    if state.keystone is None or state.keystone.api_ready:
        return None
    why = f": {state.keystone.api_message}" if state.keystone.api_message else ""
    what = (
        f"{state.in_effect.spec.keystone_ref.label} is not usable"
        if state.is_external
        else f"the API of Keystone {state.keystone.name} is not up"
    )

    return Waiting("WaitingForKeystoneAPI", what + why, after=after, keep=True)


def admin_password_exists(state: BackendState) -> RuleResult:
    return Waiting("AdminSecretUnavailable", state.admin_fault, after=POLL, keep=True) if state.admin_fault else None


def last_step_worked(state: BackendState) -> RuleResult:
    """Fail the reconcile if the last write to the domain failed, so that the queue retries it."""
    failed = state.failure
    if failed is None or not isinstance(failed.plan, DomainPlan):
        return None
    return Failed("IdentityAPIError", failed.message, keep=True)


def lookup_worked(state: BackendState) -> RuleResult:
    """Fail the reconcile if the lookup failed or was skipped, because nothing is then known about the domain."""
    if isinstance(state.lookup, Lookup):
        return None
    return Failed("IdentityAPIError", state.lookup.message if state.lookup else "Keystone was not queried", keep=True)


def adopted_domain_exists(state: BackendState) -> RuleResult:
    """In mode Adopt, wait until the domain exists.

    Adopt never creates a domain, and refuses the default domain even under another name.
    """
    if not state.adopts:
        return None
    if state.found is None:
        message = f"no domain {state.domain_name!r} exists; create it, or use mode Manage in a new backend"
        return Waiting("DomainNotFound", message, after=OBJECT_POLL)
    if state.found.id == DEFAULT_DOMAIN_ID:
        return Stalled(
            "DefaultDomainRefused", "the domain with id default hosts the service users; choose another domain"
        )
    return None


def domain_is_owned(state: BackendState) -> RuleResult:
    """Wait while a domain that this backend did not create has the declared name.

    This polls, since a domain cannot be watched.
    """
    if state.adopts or not isinstance(state.lookup, Lookup):
        return None
    foreign = state.lookup.named
    if foreign is not None and (state.found is None or foreign.id != state.found.id):
        if state.found is None and claim_to(state, foreign) is Claim.HELD:
            return outcome_of(held_succession(state, foreign), after=OBJECT_POLL)

        fix = "rename it" if state.found else "delete this backend, and create it again with mode Adopt"
        if state.found is None:
            fix += f". If an earlier backend created the domain, annotate this one with {RECLAIM}={foreign.id}"
        message = f"domain {state.domain_name!r} (id {foreign.id}) was not created by this backend; {fix}"
        return Waiting("DomainAlreadyExists", message, after=OBJECT_POLL)
    return None


def managed_domain_exists(state: BackendState) -> RuleResult:
    if state.adopts or state.found is not None:
        return None

    desired = state.in_effect.spec.domain
    return CreateDomain(desired.name, domain_id_of(state.in_effect.metadata.uid), desired.description)


def domain_is_current(state: BackendState) -> RuleResult:
    """Repair the name, description and enabled flag. An undeclared description is left alone."""
    found = state.found
    if state.adopts or found is None:
        return None
    desired = state.in_effect.spec.domain
    changes: dict[str, str | bool] = {}
    if found.name != desired.name:
        changes["name"] = desired.name
    if desired.description is not None and found.description != desired.description:
        changes["description"] = desired.description
    if not found.enabled:
        changes["enabled"] = True
    return UpdateDomain(found.id, changes) if changes else None


LOOKUP_RULES: Final[Rules[BackendState]] = (
    admin_password_exists,
    last_step_worked,
    lookup_worked,  # before any write, because a failed lookup does not mean that the domain is missing
    adopted_domain_exists,
    domain_is_owned,  # before the domain is changed, so that a foreign one is left alone
)
