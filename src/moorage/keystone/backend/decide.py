"""Choose the next step for a backend.

Each condition has an ordered list of rules. A rule returns a plan, an outcome, or None to defer to the next rule. The
report evaluates the same lists, so status and behavior cannot diverge.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from moorage.core.health import Result
from moorage.core.outcome import Done, Failed, Outcome, Stalled, Waiting
from moorage.keystone.types.backend import RECLAIM
from moorage.runtime.spec import Finalized

from .adoption.decide import first_file_keeps_user_ids, managed_domain_is_marked
from .adoption.owners import owner_conflict
from .adoption.release import domain_is_unmarked
from .adoption.succession import Claim, claim_to, held_succession, lineage_is_current
from .decide_config import config_rules
from .decide_deletion import deletion_rules
from .external.decide import ANNOUNCEMENT, domain_has_no_local_users
from .federation.decide import OBJECT_RULES, unprotected_providers_are_disabled
from .federation.decide_mappings import MAPPING_RULES
from .federation.ownership import owned_providers
from .federation.state import DisableProvider
from .holds.causes import outcome_of
from .reference import MISSING_KIND
from .roles.decide_directory import DIRECTORY_ROLE_RULES
from .rule import OBJECT_POLL, POLL, Rule, RuleResult, evaluate
from .state import DEFAULT_DOMAIN_ID, BackendState, CreateDomain, DomainPlan, Lookup, Plan, UpdateDomain, domain_id_of

PROBE_POLL: Final = 60.0
HEALTHY_POLL: Final = 120.0
PENDING_POLL: Final = 10.0


def decide(state: BackendState) -> Plan | Outcome | Finalized:
    if state.terminating:
        result = evaluate(deletion_rules(state), state) or Done()
        return (domain_is_unmarked(state) or result) if isinstance(result, Finalized) else result
    if conflict := owner_conflict(state):
        return Waiting("OwnedByAnotherBackend", conflict, after=OBJECT_POLL)

    if state.desired_objects is None:
        result = _domain(state) or _directory(state)
    else:
        result = evaluate(DISABLE_RULES, state) or _domain(state) or _federated(state)

    # The tag comes last, so that a failure to write it delays nothing else.
    return (lineage_is_current(state) or result) if _is_idle(state, result) else result


def _is_idle(state: BackendState, result: RuleResult) -> bool:
    if state.failure is not None:
        return False
    if isinstance(result, Waiting) and result.after == 0.0:
        return False  # the status must record an intent first
    return isinstance(result, Outcome) and evaluate(DOMAIN_RULES, state) is None


def _domain(state: BackendState) -> RuleResult:
    """During a rollout, poll instead of backing off, or the status would report that rollout long after its end."""
    result = evaluate(DOMAIN_RULES, state)
    if not isinstance(result, Failed):
        return result

    config = evaluate(config_rules(state), state)
    if isinstance(config, Waiting) and config.reason == "WaitingForRollout":
        return Waiting(result.reason, result.message, after=POLL, keep=result.keep)
    return result


def _directory(state: BackendState) -> Plan | Outcome | Finalized:
    """Roles have their own rules, so that a configuration that is held back does not delay a revocation."""
    config = evaluate(config_rules(state), state)
    roles = evaluate(DIRECTORY_ROLE_RULES, state) if state.group_lookup else None
    if config is None or roles is None:
        return config or roles or _schedule_probe(state)

    if config is ANNOUNCEMENT or not isinstance(config, Waiting | Stalled):
        return config
    return _combine([config, roles]) if isinstance(roles, Outcome) else roles


def _federated(state: BackendState) -> Plan | Outcome | Finalized:
    """Return the first plan of any rule list, or else their combined outcome."""
    results = [evaluate(rules, state) for rules in (OBJECT_RULES, MAPPING_RULES, config_rules(state))]
    plan = next((result for result in results if result is not None and not isinstance(result, Outcome)), None)
    if plan is not None and state.failure is None:
        return plan
    outcomes = [result for result in results if isinstance(result, Outcome)]
    if outcomes:
        return _combine(outcomes)

    if state.objects and state.objects.awaits_references:
        return Done(after=OBJECT_POLL)
    return Done(after=HEALTHY_POLL) if state.is_external else Done()


def _combine(outcomes: Iterable[Outcome]) -> Outcome:
    """Prefer a failure. Otherwise return the first outcome, with the shortest retry delay."""
    found = list(outcomes)
    failed = next((item for item in found if isinstance(item, Failed)), None)
    if failed is not None:
        return failed
    times = [item.after for item in found if isinstance(item, Waiting) and item.after is not None]
    first = found[0]
    if not times or not isinstance(first, Waiting | Stalled):
        return first
    return Waiting(first.reason, first.message, after=min(times), keep=isinstance(first, Waiting) and first.keep)


def _schedule_probe(state: BackendState) -> Done:
    """Schedule the next directory probe, sooner if the last one did not succeed."""
    if state.directory is None:
        return Done()
    if state.lookup_check is not None and state.lookup_check.result is Result.PENDING:
        return Done(after=PENDING_POLL)
    if state.directory.responds:
        return Done(after=HEALTHY_POLL)
    return Done(after=PENDING_POLL if state.directory.reason == "ProbePending" else PROBE_POLL)


# --- DomainReady


def keystone_exists(state: BackendState) -> RuleResult:
    """No polling is needed: the Keystone watch triggers a reconcile."""
    if state.keystone is not None:
        return None
    hint = f"; {MISSING_KIND}" if state.other_kind_exists else ""
    return Waiting("KeystoneNotFound", f"{state.served.spec.keystone_ref.label} does not exist in this namespace{hint}")


def keystone_is_not_terminating(state: BackendState) -> RuleResult:
    if state.keystone is None or not state.keystone.terminating:
        return None
    return Waiting("WaitingForKeystoneAPI", f"Keystone {state.keystone.name} is being deleted", keep=True)


def keystone_api_is_ready(state: BackendState) -> RuleResult:
    if state.keystone is None or state.keystone.api_ready:
        return None
    why = f": {state.keystone.api_message}" if state.keystone.api_message else ""
    what = (
        f"{state.served.spec.keystone_ref.label} is not usable"
        if state.is_external
        else f"the API of Keystone {state.keystone.name} is not up"
    )

    # The directory may be starting too, and no watch reports that it has.
    is_unreachable = state.directory is not None and state.directory.reason == "AddressUnreachable"
    after = PENDING_POLL if is_unreachable and not state.is_external else None
    return Waiting("WaitingForKeystoneAPI", what + why, after=after, keep=True)


def admin_password_exists(state: BackendState) -> RuleResult:
    return Waiting("AdminSecretUnavailable", state.admin_fault, after=POLL, keep=True) if state.admin_fault else None


def last_step_worked(state: BackendState) -> RuleResult:
    """A failed write ends the reconcile, and the queue retries it."""
    failed = state.failure
    if failed is None or not isinstance(failed.plan, DomainPlan):
        return None
    return Failed("IdentityAPIError", failed.message, keep=True)


def lookup_worked(state: BackendState) -> RuleResult:
    """A failed or skipped lookup says nothing about the domain."""
    if isinstance(state.lookup, Lookup):
        return None
    return Failed("IdentityAPIError", state.lookup.message if state.lookup else "Keystone was not queried", keep=True)


def adopted_domain_exists(state: BackendState) -> RuleResult:
    """Adopt never creates a domain, and refuses the default domain even under another name."""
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
    """Create the domain or verify ownership. Poll a foreign domain of the same name, since it cannot be watched."""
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
    if state.lost and not state.served.status.domain_lost:
        # Record the loss first. The domain returns with the same ID, so after a crash nothing else would show that the
        # pods must restart.
        return Waiting(
            "DomainNotFound",
            f"domain {state.domain_name!r} was deleted or renamed, and is being restored",
            after=0.0,
            keep=True,
        )
    if state.found is None:
        desired = state.served.spec.domain
        return CreateDomain(desired.name, domain_id_of(state.served.metadata.uid), desired.description)
    return None


def domain_is_current(state: BackendState) -> RuleResult:
    """Repair the name, description and enabled flag. An undeclared description is left alone."""
    found = state.found
    if state.adopts or found is None:
        return None
    desired = state.served.spec.domain
    changes: dict[str, str | bool] = {}
    if found.name != desired.name:
        changes["name"] = desired.name
    if desired.description is not None and found.description != desired.description:
        changes["description"] = desired.description
    if not found.enabled:
        changes["enabled"] = True
    return UpdateDomain(found.id, changes) if changes else None


DOMAIN_RULES: Final[tuple[Rule, ...]] = (
    keystone_exists,
    keystone_is_not_terminating,
    keystone_api_is_ready,
    admin_password_exists,
    last_step_worked,
    lookup_worked,  # before any write, because a failed lookup does not mean that the domain is missing
    adopted_domain_exists,
    domain_is_owned,  # before the domain is changed, so that a foreign one is left alone
    domain_is_current,
    domain_has_no_local_users,
    first_file_keeps_user_ids,
    managed_domain_is_marked,
)


# --- Disabling logins


def lost_domain_disables_provider(state: BackendState) -> RuleResult:
    """Disable the identity provider before reporting that its domain is missing or foreign."""
    if state.failure is not None:
        return None
    result = evaluate(DOMAIN_RULES, state)
    if not (isinstance(result, Stalled) or (isinstance(result, Waiting) and not result.keep)):
        return None
    enabled = [item for item in owned_providers(state) if item.enabled]
    return DisableProvider(enabled[0].id, result.message) if enabled else None


DISABLE_RULES: Final[tuple[Rule, ...]] = (lost_domain_disables_provider, unprotected_providers_are_disabled)
