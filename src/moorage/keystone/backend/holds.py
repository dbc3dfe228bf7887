"""Every reason for which an identity backend holds an edit back, in the order in which the status reports them."""

from typing import Final, NamedTuple

from moorage.core import holds
from moorage.core.edits import HeldChange
from moorage.keystone.backend_settings import causes

from .decide import AnyState
from .reconcile.federation import group_gate, mapping_gate
from .reconcile.federation.state import FederationState
from .reconcile.roles import ownership, typos


class Facts(NamedTuple):
    """`settings` is the hold that keeps all declared settings from Keystone, as the gate and the rules found it."""

    state: AnyState
    settings: HeldChange | None

    def found(self, *wanted: str) -> list[HeldChange]:
        return [item for item in self.settings.each if item.cause in wanted] if self.settings else []


def unreadable_option(facts: Facts) -> list[HeldChange]:
    """Judged from the spec alone, in `rollout/identity_gate.py`."""
    return facts.found(causes.UNREADABLE_OPTION)


def new_ids_or_lost_lines(facts: Facts) -> list[HeldChange]:
    """Judged from the spec alone, in `rollout/identity_gate.py`."""
    return facts.found(causes.UNSAFE_EDIT)


def unusable_settings(facts: Facts) -> list[HeldChange]:
    """Judged after the rendering, in `reconcile/lifecycle/fallback.py`."""
    return facts.found(causes.UNUSABLE_SETTINGS)


def provider_rejects(facts: Facts) -> list[HeldChange]:
    """Probed by `rollout/provider_gate.py`, and judged in `provider_comparison.py`."""
    return facts.found(causes.PROVIDER_REJECTS, causes.TEST_INCONCLUSIVE)


def directory_rejects(facts: Facts) -> list[HeldChange]:
    """Probed by `rollout/ldap_gate.py`, and judged in `ldap_comparison.py`."""
    return facts.found(causes.DIRECTORY_REJECTS)


def first_bind_refused(facts: Facts) -> list[HeldChange]:
    """Probed and judged by `rollout/ldap_gate.py`."""
    return facts.found(causes.FIRST_BIND_REFUSED)


def adoption_differs(facts: Facts) -> list[HeldChange]:
    """Judged in `reconcile/adoption`, and for a provider that an earlier backend left in `federation/retention.py`."""
    return facts.found(causes.ADOPTION_DIFFERS)


def temporary_domain_fails(facts: Facts) -> list[HeldChange]:
    """Tested through an existing Keystone's API, by `reconcile/ldap/external/decide.py`."""
    return facts.found(causes.TRIAL_FAILED)


def flag_disables_essential_accounts(facts: Facts) -> list[HeldChange]:
    """Judged in `reconcile/ldap/decide_disabled_accounts.py`."""
    return facts.found(causes.EXCLUDES_ACCOUNTS)


def removal_fails_its_test(facts: Facts) -> list[HeldChange]:
    """The part of a held LDAP edit that only removes access is tested by itself, as `rollout/ldap_removals.py` asks."""
    return facts.found(causes.REMOVAL_REJECTED)


def rule_names_missing_object(facts: Facts) -> HeldChange | None:
    return mapping_gate.rule_names_missing_object(facts.state) if isinstance(facts.state, FederationState) else None


def roles_move_to_unmapped_group(facts: Facts) -> HeldChange | None:
    return group_gate.roles_move_to_unmapped_group(facts.state) if isinstance(facts.state, FederationState) else None


def schema_removes_roles(facts: Facts) -> HeldChange | None:
    """Judged in `reconcile/federation/schema_gate.py`. The stored result stands while Keystone does not respond."""
    state = facts.state
    if not isinstance(state, FederationState):
        return None
    if state.objects is None:
        return causes.stored_hold(state.in_effect, causes.REMOVES_ASSIGNMENTS)

    obstacle = state.objects.schema_obstacle
    return obstacle if isinstance(obstacle, HeldChange) else None


def role_replaced_by_typo(facts: Facts) -> HeldChange | None:
    return typos.role_replaced_by_typo(facts.state)


def ownership_revokes_roles(facts: Facts) -> HeldChange | None:
    return ownership.ownership_revokes_roles(facts.state)


SETTINGS_CHECKS: Final[holds.Checks[Facts]] = (
    # These need no request, and settings that they hold are not tested until they are forced.
    unreadable_option,
    new_ids_or_lost_lines,
    # Only settings that can be rendered can be tested.
    unusable_settings,
    provider_rejects,
    directory_rejects,
    first_bind_refused,
    # These need Keystone, and so follow the tests that do not.
    adoption_differs,
    temporary_domain_fails,
    flag_disables_essential_accounts,
    # A removal is split off only once another check holds the edit.
    removal_fails_its_test,
)
"""They guard the files and the stored configuration. Each decides what is probed next, so it is judged early."""

WRITE_CHECKS: Final[holds.Checks[Facts]] = (
    # The groups follow the rules in effect, and the schema is judged by them.
    rule_names_missing_object,
    roles_move_to_unmapped_group,
    schema_removes_roles,
    # These keep only a revocation back.
    role_replaced_by_typo,
    ownership_revokes_roles,
)
"""They guard single writes to Keystone's API. They come last, because they delay nothing else."""

CHECKS: Final = (*SETTINGS_CHECKS, *WRITE_CHECKS)


def held_change(state: AnyState, settings: HeldChange | None) -> HeldChange | None:
    return holds.held_change(CHECKS, Facts(state, settings), state.declared.metadata.annotations)
