"""Render a Cinder's credentials, configuration and baseline from its inputs."""

from __future__ import annotations

from dataclasses import dataclass, field

from moorage.cinder.types.service import Cinder
from moorage.cinder.workload.baseline import Baseline
from moorage.cinder.workload.scripts import scripts_bundle
from moorage.core.edits import HeldChange
from moorage.core.meta import JsonObject
from moorage.core.outcome import Stalled, Waiting
from moorage.openstack.kinds import CONFIG_MAP, SECRET
from moorage.openstack.oslo import ConfigFault
from moorage.openstack.trial.connection import Unusable
from moorage.openstack.trial.decide import served_suffix
from moorage.render.bundle import Bundle
from moorage.runtime.children import Ensure, Project

from . import delegation
from .conf import config_files
from .connections import BROKER, Trials
from .credentials import POLL, Credentials, Secrets


@dataclass(frozen=True, slots=True)
class SharedObjects:
    """The objects that all pods of a Cinder depend on."""

    credentials: Credentials = field(repr=False)
    config: Bundle
    scripts: Bundle = field(repr=False)
    baseline: Baseline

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
    cinder: Cinder, trials: Trials, secrets: Secrets, policy: JsonObject | None, release: str, running: str = ""
) -> SharedObjects | Unrendered:
    """Render the shared objects. `release` is installed, and `running` is its cinder.conf."""
    spec = cinder.spec
    name = cinder.metadata.name
    credentials = trials.credentials()
    if isinstance(credentials, Unusable):
        return Unrendered(Waiting(credentials.reason, credentials.message, after=POLL), (credentials.field,))

    ca_files = delegation.ca_files(spec.delegation, secrets)
    if isinstance(ca_files, Waiting):
        return Unrendered(ca_files, ("spec.delegation.caBundleSecretRef",))

    try:
        config = Bundle(f"{name}-config", config_files(cinder, policy, running, credentials.queue_type) | ca_files)
    except ConfigFault as fault:
        return Unrendered(Stalled("ConfigError", str(fault)), fault.held.fields if fault.held else ())

    scripts = scripts_bundle(cinder)
    baseline = Baseline(
        image=spec.image,
        release=release,
        config=config.name,
        scripts=scripts.name,
        size_guards=True,
        nfs_guards=True,
        digests=credentials.digests,
        brokers=credentials.brokers,
        broker_ca=f"{name}-{served_suffix(BROKER)}" if credentials.broker_ca else None,
        queue_type=credentials.queue_type,
        database_tls=spec.database.active_tls,
    )
    return SharedObjects(credentials, config, scripts, baseline)
