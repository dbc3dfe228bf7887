"""Keep OIDC and SAML settings that fail their probe from replacing those that pass it.

The backend and Keystone controllers both call this module and share its probes. A hold survives operator restarts,
because the working values are read from the served files.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final, NamedTuple

from moorage.core.digest import json_digest
from moorage.core.edits import FORCE_ROLLOUT, HeldChange, is_forced
from moorage.core.health import Check, Result
from moorage.core.meta import Key, text_at
from moorage.keystone.backend.federation import observe_provider as provider
from moorage.keystone.backend.federation.endpoints import Endpoint, Role
from moorage.keystone.backend.federation.observe_provider import Endpoints
from moorage.keystone.backend.federation.probe import RESPONSE_UNCLEAR
from moorage.keystone.backend.federation.sidecar import federated
from moorage.keystone.backend.observe_files import mount_of
from moorage.keystone.backend.render import Projected, project, secret_names
from moorage.keystone.backend.render_inputs import RenderInputs
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.kube.resources import SECRETS
from moorage.runtime.context import ReconcileContext

from .causes import INPUT_PENDING, PROVIDER_REJECTS
from .previous import previous_of

_CHECKING: Final = HeldChange(INPUT_PENDING, "", "the change is being checked against the provider")


class _Change(NamedTuple):
    """An endpoint and its replacement. An added one is compared with the token endpoint."""

    served: Endpoint
    declared: Endpoint


async def gated(
    ctx: ReconcileContext, backend: KeystoneIdentityBackend, inputs: RenderInputs, served: Endpoints
) -> RenderInputs:
    """Return the inputs, with `held` set if the served addresses and credentials must stay."""
    if not served:
        return inputs

    changes = _changes(ctx, backend, inputs, served)
    if not changes:
        provider.forget_declared(ctx, backend)
        return inputs

    revision = _revision(ctx, backend)
    if is_forced(backend.metadata.annotations, revision):
        return inputs
    if previous_of(ctx, backend, replace(inputs, held=_CHECKING)) is None:
        return inputs  # without settings to fall back to, a hold would remove the backend
    return replace(inputs, held=await _evaluate(ctx, backend, served, changes, revision))


def _changes(
    ctx: ReconcileContext, backend: KeystoneIdentityBackend, inputs: RenderInputs, served: Endpoints
) -> list[_Change]:
    declared = provider.declared_endpoints(backend, inputs)
    if declared == served:
        return []

    desired = project(backend, inputs)
    if not backend.spec.keystone_ref.is_external and mount_of(ctx, backend, desired).current:
        return []  # only another backend's share of the CA file differs

    if not isinstance(desired, Projected):
        # The previous settings are served instead, but with the current content of their Secrets.
        previous = previous_of(ctx, backend, inputs)
        if previous is None:
            return []
        backend = previous.backend
        declared = provider.declared_endpoints(backend, previous.inputs)

    changes = []
    for role, endpoint in declared.items():
        before = served.get(role) or served.get(Role.TOKEN)
        if before is None or before == endpoint or provider.obstacle_of(ctx, before):
            continue
        if endpoint.is_monitored or _may_be_mistyped(backend, role, served, declared):
            changes.append(_Change(before, endpoint))
    return changes


def _may_be_mistyped(backend: KeystoneIdentityBackend, role: Role, served: Endpoints, declared: Endpoints) -> bool:
    if backend.spec.oidc is None or backend.spec.oidc.endpoints is None:
        return False  # discovery supplied or confirmed the address
    if role is not Role.ISSUER:
        return True

    # Another provider may publish no discovery document.
    return Role.TOKEN in served and served[Role.TOKEN].url == declared[Role.TOKEN].url


async def _evaluate(
    ctx: ReconcileContext, backend: KeystoneIdentityBackend, served: Endpoints, changes: list[_Change], revision: str
) -> HeldChange | None:
    replaced = [change.served for change in changes]
    relevant = [item for item in served.values() if item in replaced or item.role is Role.TOKEN]
    before = await provider.probe_served(ctx, backend, relevant)
    if Role.TOKEN in before and before[Role.TOKEN].result is Result.FAILED:
        return None  # nobody can log in, and the edit may be the repair

    served_fails = any(check.fails for check in before.values())
    after = await provider.probe_declared(ctx, backend, (item.declared for item in changes), served_fails=served_fails)
    results = {change: (before[change.served.role], after[change.declared.role]) for change in changes}

    if broken := [change for change, (old, new) in results.items() if _breaks(old, new)]:
        return _held(broken, after[broken[0].declared.role], revision)

    # An outage of the provider, or a restart of the operator, must not release a change that is known to fail.
    if stored := _stored_hold(backend, revision):
        suspects = [after[item.declared.role] for item in changes if set(_fields(item)) & set(stored.fields)]
        if suspects and all(map(_is_unproven, suspects)):
            return stored

    return _CHECKING if any(_is_undecided(old, new) for old, new in results.values()) else None


def _breaks(served: Check, declared: Check) -> bool:
    return declared.fails and served.result in (Result.PASSED, Result.UNTESTABLE)


def _is_undecided(served: Check, declared: Check) -> bool:
    if declared.result is Result.PENDING:
        return not served.fails
    return declared.fails and served.result is Result.PENDING


def _is_unproven(declared: Check) -> bool:
    return declared.fails or declared.result is Result.PENDING or declared.reason == RESPONSE_UNCLEAR


def _stored_hold(backend: KeystoneIdentityBackend, revision: str) -> HeldChange | None:
    stored = backend.status.held_change
    if stored is None or stored.revision != revision:
        return None
    return HeldChange(stored.cause, revision, stored.message, tuple(stored.fields or ()))


def _held(broken: list[_Change], cause: Check, revision: str) -> HeldChange:
    fields = tuple(dict.fromkeys(path for change in broken for path in _fields(change)))
    message = (
        f"Keystone keeps the previous configuration because the new one does not work: {cause.message}."
        f" Check {', '.join(fields)}, or force this change with the annotation {FORCE_ROLLOUT}={revision}"
    )
    return HeldChange(PROVIDER_REJECTS, revision, message, fields)


def _fields(change: _Change) -> list[str]:
    return list(_differences(*change)) or [change.declared.path]


def _differences(served: Endpoint, declared: Endpoint) -> Iterator[str]:
    if (served.url, served.issuer) != (declared.url, declared.issuer):
        yield declared.path
    if served.roots != declared.roots:
        yield "spec.oidc.caBundleSecretRef"
    if served.client is None or declared.client is None:
        return

    if served.client.id != declared.client.id:
        yield "spec.oidc.clientID"
    if served.client.secret != declared.client.secret:
        yield "spec.oidc.clientSecretRef"


def _revision(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> str:
    """Identify the provider's settings, and their Secrets by version. An edit of the rules leaves it unchanged."""
    block = federated(backend)
    settings = block.model_dump(mode="json", exclude_none=True) if block else None

    secrets = (ctx.cache.get(SECRETS, Key(backend.metadata.namespace, name)) for name in secret_names(backend))
    versions = [text_at(secret, "metadata", "resourceVersion") for secret in secrets]
    return f"provider-{json_digest([backend.metadata.uid, settings, versions])[:8]}"
