"""Render a Cinder's credentials, configuration and baseline from its inputs."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from moorage.cinder.scripts.patches import type_guards
from moorage.cinder.service.config import delegation, policy_defaults
from moorage.cinder.service.config.conf import config_files, policy_rules
from moorage.cinder.service.config.kept_lines import kept_lines, recorded_lines
from moorage.cinder.service.connections.credentials import BROKER, POLL, Credentials, Secrets
from moorage.cinder.types.service import Cinder
from moorage.cinder.workload.baseline import Baseline
from moorage.cinder.workload.scripts import scripts_bundle
from moorage.core.edits import HeldChange
from moorage.core.meta import JsonObject
from moorage.core.outcome import Stalled, Waiting
from moorage.openstack.config.lost_lines import Lines
from moorage.openstack.config.oslo import ConfigFault
from moorage.openstack.kinds import CONFIG_MAP, SECRET
from moorage.openstack.trial.connection import Unusable
from moorage.openstack.trial.decide import in_effect_suffix
from moorage.render.bundle import Bundle
from moorage.runtime.children import Ensure, Project


@dataclass(frozen=True, slots=True)
class SharedObjects:
    """The objects that all pods of a Cinder depend on.

    Args:
        held: the edits for which the configuration keeps its running lines.
    """

    credentials: Credentials = field(repr=False)
    config: Bundle
    scripts: Bundle = field(repr=False)
    baseline: Baseline
    held: HeldChange | None = None
    keeps_old_policy: bool = False

    def children(self, cinder: Cinder, *, connect: bool = True) -> tuple[Ensure | Project, ...]:
        place = (cinder.metadata.namespace, cinder.ref, cinder.instance.labels)
        secrets = self.credentials.secrets(cinder, connect=connect)
        return (
            *(Ensure(SECRET, secret) for secret in secrets),
            *(Project(CONFIG_MAP, bundle.config_map(*place)) for bundle in (self.config, self.scripts)),
        )


@dataclass(frozen=True, slots=True)
class Unrendered:
    """Why the shared objects cannot be rendered, and the fields to check."""

    outcome: Waiting | Stalled
    fields: tuple[str, ...]

    @property
    def held(self) -> HeldChange:
        return HeldChange(self.outcome.reason, "", self.outcome.message, self.fields)


def render_shared(
    cinder: Cinder,
    credentials: Credentials | Unusable,
    secrets: Secrets,
    policy: JsonObject | None,
    release: str,
    running: Mapping[str, str] | None = None,
) -> SharedObjects | Unrendered:
    """Render the shared objects. `release` is installed, and `running` has its configuration files."""
    spec = cinder.spec
    name = cinder.metadata.name
    if isinstance(credentials, Unusable):
        return Unrendered(Waiting(credentials.reason, credentials.message, after=POLL), (credentials.field,))

    ca_files = delegation.ca_files(spec.delegation, secrets)
    if isinstance(ca_files, Waiting):
        return Unrendered(ca_files, ("spec.delegation.caBundleSecretRef",))

    running = running or {}
    lines = Lines.mounted(running, "cinder.conf")
    keeps_old_policy = policy_defaults.keeps_old_policy(spec, release, lines.options)
    try:
        rules = policy_rules(spec, policy)
        kept = kept_lines(lines, spec, rules) if running else recorded_lines(cinder, rules)
        kept = kept.unless_forced(cinder.metadata.annotations)
        in_effect = spec.model_copy(update=kept.spec_fields(spec.extra_config, spec.policy_overrides))
        files = config_files(
            cinder.model_copy(update={"spec": in_effect}),
            policy,
            running.get("cinder.conf", ""),
            credentials.queue_type,
            keeps_old_policy=keeps_old_policy,
        )
    except ConfigFault as fault:
        return Unrendered(Stalled("ConfigError", str(fault)), fault.held.fields if fault.held else ())

    config = Bundle(f"{name}-config", files | ca_files)
    scripts = scripts_bundle(cinder)
    baseline = Baseline(
        image=spec.image,
        release=release,
        config=config.name,
        scripts=scripts.name,
        size_guards=True,
        nfs_guards=True,
        type_guards=type_guards.PATCH not in (spec.disabled_patches or ()),
        digests=credentials.digests,
        brokers=credentials.brokers,
        broker_ca=f"{name}-{in_effect_suffix(BROKER)}" if credentials.broker_ca else None,
        queue_type=credentials.queue_type,
        database_tls=spec.database.active_tls,
    )
    return SharedObjects(credentials, config, scripts, baseline, kept.held("Cinder"), keeps_old_policy)
