"""The record of one run: its requests, its faults, and the state at its end. All times are seconds from its start."""

import math
from dataclasses import dataclass, field
from enum import StrEnum, auto

NODES = range(3)
NO_RESPONSE = 0
UNAVAILABLE = 503


class Kind(StrEnum):
    REGISTER = auto()
    CREATE = auto()
    REDEEM = auto()
    ASSERT = auto()
    """A redemption with a JWT-SVID, which is valid only once."""
    VALIDATE = auto()
    DELETE = auto()
    DISABLE = auto()
    STAGE = auto()
    WITHDRAW = auto()
    PROBE = auto()
    CALL = auto()
    """All attempts of a caller that retries through a load balancer."""
    FILTER = auto()
    """A request to an API worker that has the filter."""
    DISABLE_USER = auto()
    REMOVE_ROLE = auto()


USES = (Kind.REDEEM, Kind.ASSERT, Kind.VALIDATE)
REVOCATIONS = (Kind.DELETE, Kind.DISABLE, Kind.WITHDRAW)
KEYSTONE_CHANGES = (Kind.DISABLE_USER, Kind.REMOVE_ROLE)
"""These requests go to Keystone, and no node hears of them."""


class Effect(StrEnum):
    """The sign that a fault has really disturbed the servers."""

    ONE_NODE_FAILS = auto()
    """One node answers 503. The other nodes keep Keystone, and etcd keeps its leader."""
    ALL_NODES_FAIL = auto()
    MEMBER_LOSES_LEADER = auto()
    REQUESTS_WAIT = auto()


@dataclass
class Request:
    kind: Kind
    node: int | None
    start: float
    end: float
    status: int
    targets: tuple[str, ...] = ()
    """The IDs of the grant, client and signing key that the request uses, creates or revokes."""
    nonce: str = ""
    """The idempotency key, or the ID of the assertion."""
    token_id: str = ""
    """The ID of the token that the request obtained."""
    has_retried: bool = False
    worker: str = ""
    """The name of the API process. A restart changes it."""
    detail: str = ""

    @property
    def has_succeeded(self):
        return 200 <= self.status < 300

    @property
    def is_refused(self):
        return 400 <= self.status < 500

    @property
    def _recipient(self):
        if self.worker:
            return f"worker {self.worker}"
        if self.kind in KEYSTONE_CHANGES:
            return "Keystone"
        return "the load balancer" if self.node is None else f"node {self.node}"

    def __str__(self):
        summary = f"{self.start:.2f}-{self.end:.2f} s: {self.kind} at {self._recipient} got {self.status}"
        return " ".join(filter(None, (summary, *self.targets, self.nonce, self.detail)))


@dataclass
class Fault:
    name: str
    effect: Effect
    start: float
    end: float = math.inf
    has_member_lost_leader: bool = False

    def __str__(self):
        return f"{self.start:.2f}-{self.end:.2f} s: FAULT {self.name}"


@dataclass
class Outage:
    """A worker's request to a node that got a server error, or no response."""

    worker: str
    start: float
    end: float

    def __str__(self):
        return f"{self.start:.2f}-{self.end:.2f} s: OUTAGE for worker {self.worker}"


@dataclass
class History:
    requests: list[Request] = field(default_factory=list)
    faults: list[Fault] = field(default_factory=list)
    outages: list[Outage] = field(default_factory=list)
    stored_grants: dict[int, dict[str, str]] = field(default_factory=dict)
    """Each node's list of grants at the end, as the idempotency key of each grant ID."""
    audited_tokens: set[str] = field(default_factory=set)

    def of(self, *kinds):
        return [request for request in self.requests if request.kind in kinds]

    def overlapping(self, period, margin=0):
        """Return the requests to single nodes that were open at some time of a fault, or of another request."""
        start, end = period.start - margin, period.end + margin
        direct = (request for request in self.requests if request.node is not None)
        return [request for request in direct if request.start < end and start < request.end]

    def revocations(self):
        """Return the acknowledged revocations. A deletion gets 404 if an earlier attempt was applied."""
        return [
            request
            for request in self.of(*REVOCATIONS)
            if request.has_succeeded or (request.kind, request.status) == (Kind.DELETE, 404)
        ]

    def uses_after(self, revocation, kinds=USES, delay=0):
        [target] = revocation.targets
        return [use for use in self.of(*kinds) if target in use.targets and use.start > revocation.end + delay]

    def may_be_revoked(self, target, by=math.inf):
        """Whether a revocation was sent before that time. One that got 503 may have been applied."""
        attempts = self.of(*REVOCATIONS, *KEYSTONE_CHANGES)
        return any(target in request.targets and request.start < by for request in attempts)

    def timeline(self):
        events = sorted([*self.faults, *self.outages, *self.requests], key=lambda event: event.start)
        return "".join(f"{event}\n" for event in events)
