"""Turn the probes of an OIDC or SAML edit into the inputs of `core.gate`, and its decisions into a hold."""

from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from moorage.core.edits import HeldChange
from moorage.core.gate import Decision, decide
from moorage.core.health import Check, Result
from moorage.keystone.backend.clients.federation.endpoints import Endpoint, Role
from moorage.keystone.backend.clients.federation.probe import CLIENT_NOT_TESTABLE, RESPONSE_UNCLEAR
from moorage.keystone.backend_settings.causes import INPUT_PENDING, PROVIDER_REJECTS, TEST_INCONCLUSIVE

CHECKING: Final = HeldChange(INPUT_PENDING, "", "the change is being checked against the provider")


class Change(NamedTuple):
    """An endpoint and its replacement. An added one is compared with the token endpoint."""

    in_effect: Endpoint
    declared: Endpoint

    @property
    def drops_authorities(self) -> bool:
        return bool(self.in_effect.roots) and not self.declared.roots


class Evidence(NamedTuple):
    """The probes of the endpoints in effect and of the declared ones, and what the status remembers.

    Args:
        reached: the address that each check last passed with, by its name.
        rejection: the stored rejection of the declared settings, if any.
    """

    in_effect: Mapping[Role, Check]
    declared: Mapping[Role, Check]
    reached: Mapping[str, str]
    rejection: HeldChange | None


def changes_to_test(
    in_effect: Mapping[Role, Endpoint], declared: Mapping[Role, Endpoint], *, has_typed_endpoints: bool
) -> list[Change]:
    """List the changed provider endpoints that must be tested before rollout.

    Unless the spec lists the endpoints, discovery has supplied or confirmed each address.
    """
    # Another provider may publish no discovery document, so its issuer is not tested.
    is_same_provider = _token_url(in_effect) == _token_url(declared)

    changes = []
    for role, endpoint in declared.items():
        before = in_effect.get(role) or in_effect.get(Role.TOKEN)
        if before is None or before == endpoint:
            continue

        may_be_mistyped = has_typed_endpoints and (role is not Role.ISSUER or is_same_provider)
        if endpoint.is_monitored or may_be_mistyped:
            changes.append(Change(before, endpoint))

    return changes


def _token_url(endpoints: Mapping[Role, Endpoint]) -> str | None:
    return endpoints[Role.TOKEN].url if Role.TOKEN in endpoints else None


def hold_of(changes: list[Change], evidence: Evidence, revision: str) -> HeldChange | None:
    """Return None if every change may roll out."""
    decisions = {change: _decide(change, evidence) for change in changes}
    held = [change for change, decision in decisions.items() if decision is Decision.HOLD]
    if not held:
        waiting = [change for change, decision in decisions.items() if decision is Decision.WAIT]
        return _waiting(waiting, evidence.declared[waiting[0].declared.role], revision) if waiting else None

    cause = evidence.declared[held[0].declared.role]
    is_new_evidence = cause.fails and not any(check.fails for check in evidence.in_effect.values())
    if evidence.rejection and not is_new_evidence:
        return evidence.rejection
    return _held(held, cause, revision)


def hold_unless_trusted(checks: Mapping[Role, Check], hold: HeldChange) -> HeldChange | None:
    """Return None if the probes show that their CAs have signed the provider's certificates.

    Unlike other edits, a removed CA is never taken for the repair of an outage, because it may be a lost line.
    """
    results = {check.result for check in checks.values()}
    if Result.PENDING in results:
        return CHECKING
    return None if Result.PASSED in results and Result.UNREACHABLE not in results else hold


def _decide(change: Change, evidence: Evidence) -> Decision:
    before = evidence.in_effect[change.in_effect.role]
    after = evidence.declared[change.declared.role]
    rejection = evidence.rejection

    token_check = evidence.in_effect.get(Role.TOKEN)
    is_client_refused = token_check is not None and token_check.result is Result.FAILED
    has_new_client = change.declared.client != change.in_effect.client
    has_passed = before.passed or evidence.reached.get(before.name) == before.target

    # Some providers accept any secret until a login, so a response is the best result that they can give.
    has_responded = after.reason == CLIENT_NOT_TESTABLE
    return decide(
        in_effect=Result.FAILED if is_client_refused else before.result,
        declared=Result.PASSED if has_responded else after.result,
        was_rejected=rejection is not None and not set(rejection.fields).isdisjoint(_fields(change)),
        is_rotation=is_client_refused and has_new_client and after.result is Result.FAILED,
        has_passed=after.reason == RESPONSE_UNCLEAR and has_passed,
    )


def _waiting(untested: list[Change], cause: Check, revision: str) -> HeldChange:
    if cause.reason != RESPONSE_UNCLEAR:
        return CHECKING

    message = f"Keystone keeps the previous configuration until the new one can be tested: {cause.message}"
    return HeldChange(TEST_INCONCLUSIVE, revision, message, _all_fields(untested))


def _held(broken: list[Change], cause: Check, revision: str) -> HeldChange:
    fields = _all_fields(broken)
    message = f"{cause.message}. Keystone keeps the previous configuration"
    return HeldChange(PROVIDER_REJECTS, revision, message, fields, rejects=revision)


def _all_fields(changes: list[Change]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(path for change in changes for path in _fields(change)))


def _fields(change: Change) -> list[str]:
    return list(_differences(*change)) or [change.declared.path]


def _differences(in_effect: Endpoint, declared: Endpoint) -> Iterator[str]:
    if (in_effect.url, in_effect.issuer) != (declared.url, declared.issuer):
        yield declared.path
    if in_effect.roots != declared.roots:
        yield "spec.oidc.caBundleSecretRef"
    if in_effect.client is None or declared.client is None:
        return

    if in_effect.client.id != declared.client.id:
        yield "spec.oidc.clientID"
    if in_effect.client.secret != declared.client.secret:
        yield "spec.oidc.clientSecretRef"
