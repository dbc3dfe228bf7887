"""Render a Cinder's credentials, configuration and baseline from its inputs."""

from __future__ import annotations

from dataclasses import dataclass, field

from moorage.cinder.types.service import Cinder, QueueType
from moorage.cinder.workload.baseline import Baseline
from moorage.core.meta import JsonObject
from moorage.core.outcome import Stalled, Waiting
from moorage.openstack.kinds import CONFIG_MAP, SECRET
from moorage.openstack.oslo import ConfigFault
from moorage.render.bundle import Bundle
from moorage.runtime.children import Ensure, Project

from . import delegation, queues
from .conf import config_files, script_files
from .credentials import Credentials, Secrets, resolve


@dataclass(frozen=True, slots=True)
class SharedObjects:
    """The objects that all pods of a Cinder depend on."""

    credentials: Credentials = field(repr=False)
    config: Bundle
    scripts: Bundle = field(repr=False)
    baseline: Baseline

    def children(self, cinder: Cinder, *, connect: bool = True) -> tuple[Ensure | Project, ...]:
        place = (cinder.metadata.namespace, cinder.ref, cinder.instance.labels)
        secrets = self.credentials.secrets(cinder, connect=connect, queue_type=self.baseline.queue_type)
        return (
            *(Ensure(SECRET, secret) for secret in secrets),
            *(Project(CONFIG_MAP, bundle.config_map(*place)) for bundle in (self.config, self.scripts)),
        )


def render_shared(
    cinder: Cinder,
    secrets: Secrets,
    policy: JsonObject | None,
    release: str,
    running: str = "",
    queues_in_use: QueueType | None = None,
) -> SharedObjects | Waiting | Stalled:
    """Render the shared objects, or return what is missing.

    `release` is installed, and `running` is its cinder.conf.
    """
    spec = cinder.spec
    name = cinder.metadata.name
    credentials = resolve(cinder, secrets)
    if isinstance(credentials, Waiting):
        return credentials

    ca_files = delegation.ca_files(spec.delegation, secrets)
    if isinstance(ca_files, Waiting):
        return ca_files

    queue_type = queues.choose(spec, queues_in_use)
    try:
        config = Bundle(f"{name}-config", config_files(cinder, policy, running, queue_type) | ca_files)
    except ConfigFault as fault:
        return Stalled("ConfigError", str(fault))
    scripts = Bundle(f"{name}-scripts", script_files(delegation.SCRIPT) if spec.delegation else script_files())
    broker_ca = spec.messaging.tls.ca_bundle_secret_ref if spec.messaging.tls else None
    baseline = Baseline(
        image=spec.image,
        release=release,
        config=config.name,
        scripts=scripts.name,
        size_guards=True,
        digests=credentials.digests,
        brokers=credentials.brokers,
        broker_ca=broker_ca.name if broker_ca else None,
        broker_ca_key=broker_ca.key if broker_ca else None,
        queue_type=queue_type,
        database_tls=spec.database.active_tls,
    )
    return SharedObjects(credentials, config, scripts, baseline)
