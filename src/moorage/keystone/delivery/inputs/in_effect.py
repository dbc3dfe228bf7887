"""Rebuild a backend from its files in effect, for use while its approved settings cannot be rolled out.

Everything comes from the status and those files. So this also works after a restart, and after the Secrets that the
backend used to name were deleted.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace

from moorage.keystone.backend_settings.compare.precedence import NEW, serving_rank
from moorage.keystone.backend_settings.ldap.variant import conf_key, renewals
from moorage.keystone.backend_settings.render import Projected, project
from moorage.keystone.backend_settings.render_inputs import Data, Expired, RenderInputs
from moorage.keystone.delivery.records.accepted import accepted_backend, with_fields
from moorage.keystone.delivery.records.proposal import covers
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.runtime.context import ReconcileContext

from .approval import inputs_of, provider_proposal, settings_in
from .kept_inputs import CERTIFICATES, CREDENTIAL, DOCUMENT
from .ldap_files import mounted_config
from .observe_files import files_in_effect, ldap_files, mount_of
from .provider_metadata import origin


@dataclass(frozen=True, slots=True)
class InEffect:
    """A backend with the settings to keep, their inputs and their files. The inputs in `keeps` come from its files."""

    backend: KeystoneIdentityBackend
    inputs: RenderInputs
    files: Data = field(repr=False)
    keeps: tuple[str, ...] = ()


def in_effect(ctx: ReconcileContext, backend: KeystoneIdentityBackend, inputs: RenderInputs) -> InEffect | None:
    """Return None if the backend has no files in effect, or must not keep them."""
    if backend.metadata.deletion_timestamp:
        return None
    if backend.spec.type != "LDAP":
        return _provider(ctx, backend, inputs)
    if backend.status.accepted is None and serving_rank(backend) == NEW:
        return None  # a file for its domain is another backend's
    return directory_in_effect(ctx, backend, inputs)


def directory_in_effect(
    ctx: ReconcileContext, backend: KeystoneIdentityBackend, inputs: RenderInputs
) -> InEffect | None:
    """Read the files of an LDAP backend's domain, with the settings that they were rendered from."""
    domain = backend.spec.domain.name
    config = mounted_config(domain, ldap_files(ctx, backend) or {}, {conf_key(domain): renewals(backend)})
    if config is None:
        return None
    return InEffect(with_fields(backend, ldap=config.ldap, extra_options=config.extra), inputs, config.files)


def has_expired(accepted: KeystoneIdentityBackend, backend: KeystoneIdentityBackend, inputs: RenderInputs) -> bool:
    """Whether the metadata in effect has expired. Its own copy has no validUntil, and would be trusted forever."""
    return isinstance(inputs.document, Expired) and origin(accepted) == origin(backend)


def _provider(ctx: ReconcileContext, backend: KeystoneIdentityBackend, inputs: RenderInputs) -> InEffect | None:
    accepted = accepted_backend(backend)
    if files_in_effect(ctx, backend) is None or has_expired(accepted or backend, backend, inputs):
        return None

    if fallback := backend.status.fallback:
        settings = settings_in(backend, fallback)
        for found in _rendered(ctx, settings, inputs, fallback.keeps or ()):
            if covers(fallback, provider_proposal(ctx, settings, found.inputs, found.keeps)):
                return found
        return next(_unchanged(ctx, settings, inputs), None)

    if accepted is None and not inputs.held:
        return None  # nobody could log in yet, so only a test that is under way keeps the files

    # The approved settings may be in effect already, although `status.accepted` does not have them yet.
    for found in _unchanged(ctx, backend, inputs):
        if mount_of(ctx, backend, project(backend, found.inputs)).current:
            return found
    return next(_unchanged(ctx, accepted, inputs), None) if accepted else None


def _unchanged(ctx: ReconcileContext, backend: KeystoneIdentityBackend, inputs: RenderInputs) -> Iterator[InEffect]:
    """Yield the settings with every tested input as it is in effect. A usable SAML key pair needs no test."""
    if backend.spec.saml:
        yield from _rendered(ctx, backend, inputs, (DOCUMENT,))
    yield from _rendered(ctx, backend, inputs, (DOCUMENT, CREDENTIAL, CERTIFICATES))


def _rendered(
    ctx: ReconcileContext, backend: KeystoneIdentityBackend, inputs: RenderInputs, keeps: tuple[str, ...]
) -> Iterator[InEffect]:
    own = inputs_of(ctx, backend, keeps)
    inputs = replace(inputs, secrets=own.secrets, document=own.document, held=None)

    found = project(backend, inputs)
    if isinstance(found, Projected):
        yield InEffect(backend, inputs, found.files, keeps)
