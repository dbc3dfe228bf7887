"""Deliver each backend's approved settings, or keep its files in effect if those cannot be rolled out."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from moorage.core.edits import HeldChange
from moorage.keystone.backend_settings.causes import INPUT_PENDING, PROVIDER_GATE
from moorage.keystone.backend_settings.ldap.variant import conf_key
from moorage.keystone.backend_settings.render import Projected, project
from moorage.keystone.backend_settings.saml.variant import pair_secret
from moorage.keystone.delivery.inputs.approval import inputs_of, ldap_proposal, provider_proposal, settings_in
from moorage.keystone.delivery.inputs.in_effect import directory_in_effect, in_effect
from moorage.keystone.delivery.inputs.observe_files import ldap_files
from moorage.keystone.delivery.records.proposal import covers
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.runtime.context import ReconcileContext

from .assembly.attached import AttachedBackend, ExcludedBackend

type Exclusions = Callable[[Sequence[AttachedBackend]], Iterable[ExcludedBackend]]
"""Projects backends together, and returns those that are left out."""
_NOT_APPROVED: Final = HeldChange(INPUT_PENDING, "", "the change has not passed its test against the provider")


class _Hold(NamedTuple):
    """A backend's previous form. Its declared settings `render` if only a conflict excludes them."""

    previous: AttachedBackend
    cause: ExcludedBackend
    renders: bool
    changed: bool


def as_approved(ctx: ReconcileContext, stored: KeystoneIdentityBackend) -> AttachedBackend:
    """Return a backend with its approved settings. Without an approval of their files, those in effect stay."""
    approval = stored.status.approved
    backend = settings_in(stored, approval)
    inputs = inputs_of(ctx, backend, (approval.keeps or ()) if approval else ())

    if backend.spec.type != "LDAP":
        is_approved = covers(approval, provider_proposal(ctx, backend, inputs))
        return AttachedBackend(backend, inputs if is_approved else replace(inputs, held=_NOT_APPROVED))

    files = ldap_files(ctx, backend) or {}
    item = AttachedBackend(backend, inputs, mounted=conf_key(backend.spec.domain.name) in files)
    desired = project(backend, inputs)
    if item.terminating or not isinstance(desired, Projected) or desired.stands_in(files):
        return item
    if covers(approval, ldap_proposal(ctx, backend, inputs, desired)):
        return item
    if not item.mounted:
        return replace(item, withheld=True)

    # Egress ports and TLS trust are derived from the spec, and must match the files that stay.
    kept = directory_in_effect(ctx, backend, inputs)
    return replace(item, backend=kept.backend, held=kept.files) if kept else replace(item, held=files)


def keep_in_effect(
    ctx: ReconcileContext, declared: Sequence[AttachedBackend], exclusions: Exclusions
) -> tuple[tuple[AttachedBackend, ...], tuple[ExcludedBackend, ...]]:
    """Return the backends to project, and the cause for each one whose change is held back."""

    def selection(holds: Mapping[str, _Hold]) -> tuple[AttachedBackend, ...]:
        return tuple(holds[item.name].previous if item.name in holds else item for item in declared)

    def excluded_with(holds: Mapping[str, _Hold]) -> dict[str, ExcludedBackend]:
        return {item.name: item for item in exclusions(selection(holds))}

    holds: dict[str, _Hold] = {}
    untried = {item.name: item for item in declared}
    excluded = excluded_with(holds)

    # A previous configuration may conflict with another backend's edit, which is then held back in turn.
    while names := sorted(excluded.keys() & untried.keys()):
        added = {name: hold for name in names if (hold := _hold(ctx, untried.pop(name), excluded[name]))}
        if added:
            holds |= added
            excluded = excluded_with(holds)
    holds = {name: hold for name, hold in holds.items() if name not in excluded}

    # Release the edits that lost only to an edit which is now held back itself.
    for name in [name for name, hold in holds.items() if hold.renders]:
        others = {other: hold for other, hold in holds.items() if other != name}
        if excluded_with(others).keys() <= excluded.keys():
            holds = others

    return selection(holds), tuple(hold.cause for hold in holds.values() if hold.changed)


def _hold(ctx: ReconcileContext, item: AttachedBackend, cause: ExcludedBackend) -> _Hold | None:
    """Hold for a fault, for a lost key pair, and until a fetch or a probe ends.

    A backend without its domain or proxy is not served.
    """
    lacks_generated_pair = cause.reason == "KeyPairUnavailable" and not cause.fault
    if not (cause.fault or lacks_generated_pair or cause.reason in ("MetadataUnavailable", PROVIDER_GATE)):
        return None

    previous = in_effect(ctx, item.backend, item.inputs)
    if previous is None:
        return None
    if lacks_generated_pair and pair_secret(previous.backend) != pair_secret(item.backend):
        return None  # the edit asks for a first generated pair, which this reconcile creates

    if cause.reason == PROVIDER_GATE:
        cause = replace(cause, fault=False)  # the backend reports this itself, and a relayed copy would outlast it

    declared = project(item.backend, replace(item.inputs, held=None))
    files = previous.files if item.backend.spec.type == "LDAP" else None
    return _Hold(
        previous=replace(item, backend=previous.backend, inputs=previous.inputs, held=files, kept=True),
        cause=replace(cause, held=True),
        renders=isinstance(declared, Projected) and not item.inputs.held,
        changed=not (isinstance(declared, Projected) and declared.stands_in(previous.files)),
    )
