"""Keep the restrictions of a client that its resource omits. A lost line is no consent to wider access."""

from collections.abc import Iterator
from typing import Final, NamedTuple

from moorage.core import holds
from moorage.core.digest import json_digest
from moorage.core.edits import HeldChange
from moorage.core.meta import JsonObject

from .state import Observed, disabled_marker
from .types import TokenRateLimit

_OMITTED: Final = "UnsafeEdit"
_STAYS_DISABLED: Final = HeldChange(
    _OMITTED,
    revision="",  # a force that was left on the resource would undo the next emergency stop
    message="spec.enabled: is omitted, so the client stays disabled. Write `enabled: true` or `enabled: false`",
    fields=("spec.enabled",),
)


class _Limit(NamedTuple):
    """A limit that is in effect although its field is omitted."""

    name: str
    """The field of the spec."""
    api_name: str
    """The member of the client's `delegation`."""
    value: str
    """The value to write in order to keep the limit."""

    @property
    def path(self) -> str:
        return f"spec.{self.name}"

    def __str__(self) -> str:
        return f"{self.path}: is omitted, so the client keeps its limit. Write `{self.name}: {self.value}`"


def disabled_without_a_line(state: Observed) -> HeldChange | None:
    return _STAYS_DISABLED if stays_disabled(state) else None


def omitted_limits(state: Observed) -> HeldChange | None:
    limits = list(_omitted_limits(state))
    if not limits:
        return None

    paths = tuple(limit.path for limit in limits)
    return HeldChange(_OMITTED, _revision(state), ". ".join(map(str, limits)), paths)


CHECKS: Final[holds.Checks[Observed]] = (
    disabled_without_a_line,  # first, because no force enables a client
    omitted_limits,
)


def held_change(state: Observed) -> HeldChange | None:
    return holds.held_change(CHECKS, state, state.service.metadata.annotations)


def stays_disabled(state: Observed) -> bool:
    client = state.client
    if client is None or client.enabled or state.service.spec.enabled is not None:
        return False

    return client.description != disabled_marker(state.service)


def kept_limits(state: Observed) -> JsonObject:
    """The members of the client's `delegation` that must keep their current values."""
    if not holds.unless_forced(omitted_limits(state), state.service.metadata.annotations):
        return {}

    assert state.client is not None
    current = state.client.policy.model_dump(mode="json")
    return {limit.api_name: current[limit.api_name] for limit in _omitted_limits(state)}


def _revision(state: Observed) -> str:
    """Identify this version of the spec, so that a force which stays on the resource covers no later omission."""
    metadata = state.service.metadata
    return f"{metadata.generation}-{json_digest(metadata.uid)[:8]}"


def _omitted_limits(state: Observed) -> Iterator[_Limit]:
    if state.client is None:
        return

    spec = state.service.spec
    policy = state.client.policy

    if spec.max_roles is None and policy.max_role_ids:
        yield _Limit("maxRoles", "max_role_ids", "[ROLE, ...]")

    if spec.max_grant_lifetime_seconds is None and (seconds := policy.max_grant_lifetime):
        yield _Limit("maxGrantLifetimeSeconds", "max_grant_lifetime", str(seconds))

    if spec.max_grants_per_project is None and (count := policy.max_grants_per_project):
        yield _Limit("maxGrantsPerProject", "max_grants_per_project", str(count))

    rate = policy.token_rate_limit
    default = TokenRateLimit()
    if spec.token_rate_limit is None and (rate.burst < default.burst or rate.per_minute < default.per_minute):
        value = f"{{burst: {rate.burst}, perMinute: {rate.per_minute}}}"
        yield _Limit("tokenRateLimit", "token_rate_limit", value)
