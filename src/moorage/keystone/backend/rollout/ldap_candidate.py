"""Work out whether an LDAP backend's declared settings are new to Keystone, and what they replace."""

from dataclasses import dataclass, replace

from moorage.core.digest import content_hash, json_digest
from moorage.core.holds import unless_forced, untested
from moorage.keystone.backend.clients.ldap.result import ProbeResult
from moorage.keystone.backend.clients.ldap.target import Target, target_of
from moorage.keystone.backend_settings.compare.ldap_lost_lines import OptionsEdit
from moorage.keystone.backend_settings.ldap.defaults import completed_options
from moorage.keystone.backend_settings.ldap.variant import conf_key, credentials
from moorage.keystone.backend_settings.render import Projection, project
from moorage.keystone.backend_settings.render_inputs import STAND_IN, Data, RenderInputs
from moorage.keystone.connection.fault import Fault
from moorage.keystone.delivery.inputs.ldap_files import MountedConfig, mounted_config
from moorage.keystone.delivery.inputs.observe_files import ldap_files, secret_versions
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.render.ini import read_ini
from moorage.runtime.context import ReconcileContext

from .ldap_trial import DirectoryTrial, trial_of
from .reverts import options_edit


@dataclass(frozen=True, slots=True)
class Candidate:
    """A backend's declared settings.

    Args:
        revision: identifies the spec and its Secrets by their versions, never by their content.
        replaces: the mounted configuration, if it differs and the rollout is not forced.
        is_first: its file is not mounted or published yet, and the rollout is not forced.
        settings: identifies only the LDAP settings and their Secrets, if they replace others.
        edit: compares their options with those that they replace.
        trial: their test in a Job, if they replace those of a deployed Keystone.
        is_removal: they add one part of a held edit to the settings in effect.
    """

    backend: KeystoneIdentityBackend
    target: Target
    revision: str
    replaces: MountedConfig | None
    is_first: bool = False
    settings: str = ""
    edit: OptionsEdit | None = None
    trial: DirectoryTrial | None = None
    is_removal: bool = False

    @property
    def must_pass(self) -> bool:
        """Whether the settings need a passed test even during an outage. Other edits may be its repair."""
        return self.is_removal or (self.edit is not None and self.edit.must_pass)


def candidate_of(
    ctx: ReconcileContext, backend: KeystoneIdentityBackend, inputs: RenderInputs, desired: Projection | None = None
) -> Candidate | ProbeResult | None:
    """Return the settings to probe, the reason they cannot be probed, or None if the backend needs no probe.

    Do not await between reading `inputs` and this call: the revision must describe the same Secrets. Pass `desired` if
    the backend was already projected from `inputs`.
    """
    ldap = backend.spec.ldap
    if ldap is None or backend.metadata.deletion_timestamp:
        return None
    bind = credentials(ldap, inputs)
    if isinstance(bind, Fault):
        return ProbeResult("Unknown", "ProbeNotPossible", bind.message)
    if bind.password == STAND_IN:
        return ProbeResult("Unknown", "ProbeNotPossible", "the directory is not checked without the bind Secret")
    ca = inputs.secrets.get(ldap.tls.ca_bundle_secret_ref.name) if ldap.tls else None
    options = completed_options(ldap, backend.spec.extra_options, backend.status.disabled_accounts)
    target = target_of(ldap, options, bind, (ca or {}).get("ca.crt"))
    revision = revision_of(ctx, backend)
    forced = not unless_forced(untested(revision), backend.metadata.annotations)
    if forced or (inputs.external is not None and inputs.external.domain_config == "API"):
        return Candidate(backend, target, revision, None)

    mounted = ldap_files(ctx, backend)
    replaces = _replaced_config(backend, inputs, desired, mounted)
    if replaces is None:
        return Candidate(backend, target, revision, None, is_first=not mounted)

    settings = json_digest([ldap.to_wire(), backend.spec.extra_options, secret_versions(ctx, backend)])[:16]
    candidate = Candidate(backend, target, revision, replaces, settings=settings, is_removal=inputs.is_removal)
    return _with_edit(ctx, candidate, replaces, desired or project(backend, inputs))


def _with_edit(ctx: ReconcileContext, candidate: Candidate, mounted: MountedConfig, desired: Projection) -> Candidate:
    """Add the comparison with the mounted options, and the trial for a deployed Keystone.

    A renewal of the domain needs neither. It changes only a comment, which `mounted` already has.
    """
    backend = candidate.backend
    if isinstance(desired, Fault) or desired.stands_in(mounted.files):
        return candidate

    name = conf_key(backend.spec.domain.name)
    in_effect, declared = (read_ini(files[name].decode())["ldap"] for files in (mounted.files, desired.files))
    edit = options_edit(backend, in_effect, declared, ctx.now())
    if backend.spec.keystone_ref.is_external or ctx.is_command:  # no Job can run, so the probes judge alone
        return replace(candidate, edit=edit)
    return replace(candidate, edit=edit, trial=trial_of(backend, candidate.target, edit, mounted.files, desired.files))


def mounted_target(candidate: Candidate, mounted: MountedConfig) -> Target:
    """Build the probe target for the mounted configuration.

    An ExternalKeystone's files have no CA bundle, so the declared one takes its place.
    """
    declared = candidate.target
    ca = declared.ca if candidate.backend.spec.keystone_ref.is_external else mounted.ca
    target = target_of(mounted.ldap, mounted.extra, mounted.credentials, ca)
    return replace(target, ca_secret=declared.ca_secret)


def revision_of(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> str:
    """Identify the spec and its Secrets by their versions."""
    meta = backend.metadata
    versions = secret_versions(ctx, backend)
    return f"{meta.generation}-{content_hash({'versions': ' '.join([meta.uid, *versions]).encode()})[:8]}"


def _replaced_config(
    backend: KeystoneIdentityBackend, inputs: RenderInputs, desired: Projection | None, mounted: Data | None
) -> MountedConfig | None:
    if not mounted:
        return None
    desired = desired or project(backend, inputs)
    if isinstance(desired, Fault) or desired.stands_in(mounted):
        return None
    return mounted_config(backend.spec.domain.name, mounted, desired.files)
