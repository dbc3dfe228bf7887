"""The model of a token that APIs receive, and the rules for a worker's response to it."""

import math
import time
from dataclasses import dataclass, field
from typing import NamedTuple

from tests.delegation.bounds import KEYSTONE_BOUND, OUTAGE_BOUND, SERVICE_BOUND
from tests.delegation.workers import Worker


class Revocation(NamedTuple):
    at: float
    bound: int


@dataclass(eq=False)
class Token:
    access: object
    text: str = field(repr=False)
    claims: object = field(repr=False)
    clock_error: int
    revocations: dict[str, Revocation] = field(default_factory=dict)
    """By their subject: the token's `access`, or its signing `key`."""
    reinstated_by: float = -math.inf
    """When every worker that reaches a node must know that the access is back."""

    @property
    def was_reinstated(self):
        return self.reinstated_by > -math.inf

    def is_current(self, clock):
        """Under another error of the clock, a token has expired or is not valid yet."""
        return self.clock_error == clock.error and time.time() < self.claims.exp


@dataclass
class Call:
    """One request with a current token. All times are the elapsed seconds of the model's clock."""

    worker: Worker = field(repr=False)
    token: Token
    now: float
    is_outage: bool
    status: int
    roles: list[str]

    @property
    def is_accepted(self):
        """A token that has lost its role `member` can still work as a reader's."""
        return "member" in self.roles

    def is_overdue(self, bound, at):
        return any(each.bound == bound and at > each.at + bound for each in self.token.revocations.values())


def service_revocation_takes_effect_within_its_bound(call):
    """An outage does not excuse a worker that had received the list before it."""
    polled_at = call.worker.polled_at.get(call.token.claims.subject.user_domain_id, -math.inf)
    return not (call.is_accepted and call.is_overdue(SERVICE_BOUND, polled_at if call.is_outage else call.now))


def keystone_change_takes_effect_within_its_bound(call):
    return call.is_outage or not (call.is_accepted and call.is_overdue(KEYSTONE_BOUND, call.now))


def outage_fails_closed(call):
    """The last check of a revoked token is no later than the revocation's bound."""
    checked_by = [call.worker.answered_at, *(each.at + each.bound for each in call.token.revocations.values())]
    return not call.is_accepted or call.now <= min(checked_by) + OUTAGE_BOUND


def refused_token_stays_refused(call):
    return not (call.is_accepted and call.token in call.worker.refused)


def valid_token_is_not_refused(call):
    if call.token.revocations or call.is_accepted:
        return True

    if call.token.was_reinstated and (call.is_outage or call.now <= call.token.reinstated_by):
        return True  # the worker may not know yet
    return call.status == 503


def only_an_outage_causes_an_error(call):
    return call.status in (200, 401) or (call.status == 503 and call.is_outage)


RULES = (
    service_revocation_takes_effect_within_its_bound,
    keystone_change_takes_effect_within_its_bound,
    outage_fails_closed,
    refused_token_stays_refused,
    valid_token_is_not_refused,
    only_an_outage_causes_an_error,
)


def broken_rules(call):
    return [rule.__name__ for rule in RULES if not rule(call)]
