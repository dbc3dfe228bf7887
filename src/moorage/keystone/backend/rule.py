"""What the rules of a backend have in common: their answers, how they are asked, how long a look may wait.

Enters: rules and a snapshot. Leaves: the first answer. Pure.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, TypeAlias

from moorage.core.outcome import Failed, Outcome, Stalled
from moorage.runtime.spec import Finalized

from .state import BackendState, Failure, Plan

Answer: TypeAlias = Plan | Outcome | Finalized | None
"""The next plan, what a condition came to, or None for "go on"."""
Rule: TypeAlias = Callable[[BackendState], Answer]

POLL: Final = 15.0
"""Seconds until another look where no watch wakes us reliably."""
OBJECT_POLL: Final = 30.0
"""Seconds until another look at what only Keystone knows: domains, roles, projects, objects of others."""


def first_answer(rules: Sequence[Rule], state: BackendState) -> Answer:
    """What the first rule says that says anything."""
    for rule in rules:
        if (answer := rule(state)) is not None:
            return answer
    return None


def failed(failure: Failure) -> Failed | Stalled:
    """What a write of a federation object came to: a broken wire is no fact, a refusal of the content is one."""
    if failure.refused:
        return Stalled("RefusedByKeystone", failure.message)
    return Failed("IdentityAPIError", failure.message, keep=True)
