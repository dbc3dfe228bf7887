"""Start the operator against a Kubernetes cluster (`moorage run`)."""

import asyncio
import os
import signal
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from moorage.app.systems import CONTROLLERS, KINDS, SYSTEMS, admissions_of
from moorage.core import cluster_domain as dns_domain
from moorage.core.addresses import Network
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, Key, ResourceType, key_of
from moorage.core.names import dns1123_label, dns1123_subdomain
from moorage.kube.client import Client
from moorage.kube.config import Connection, in_cluster, load_kubeconfig
from moorage.kube.errors import NotFound
from moorage.kube.resources import MUTATING_WEBHOOKS, VALIDATING_WEBHOOKS
from moorage.runtime import logs
from moorage.runtime.clusters.placement import CLUSTERS_NAMESPACE
from moorage.runtime.controller import Pace
from moorage.runtime.install import NAMESPACE, webhook_configurations
from moorage.runtime.operator import Leadership, Operator, Options, WebhookServing
from moorage.runtime.probes import INTERVAL
from moorage.runtime.spec import ControllerSpec
from moorage.runtime.tasks import first_of
from moorage.runtime.webhook.server import CertificateSource, Files, SelfManagedCA, WebhookLocation


@dataclass(frozen=True, slots=True)
class RunOptions:
    kinds: tuple[str, ...]
    namespace: str
    leader_elect: bool
    webhooks: bool
    webhook_bind: str
    webhook_url: str | None
    webhook_certificates: str | None
    metrics_bind: str
    health_bind: str
    workers: int
    resync: float
    allowed: tuple[Network, ...]
    kubeconfig: str | None
    context: str | None
    clusters_namespace: str = CLUSTERS_NAMESPACE
    shutdown_delay: float = 0.0
    cluster_domain: str = dns_domain.DEFAULT
    systems: tuple[str, ...] = ()
    """Empty means all. Unlike `kinds`, this also limits the webhooks, and so the kinds that are watched."""
    probe_interval: float = INTERVAL

    def __post_init__(self) -> None:
        known = [system.name for system in SYSTEMS]
        if unknown := sorted(set(self.systems) - set(known)):
            raise InputError("--systems", f"no such system: {', '.join(unknown)}", f"Known systems: {', '.join(known)}")
        for kind in self.kinds if self.systems else ():
            if kind.lower() not in {name.lower() for name in _kinds_of(self.systems)}:
                raise InputError(
                    "--kinds", f"{kind} is not a kind of the selected systems", "Add its system to --systems"
                )
        if dns1123_label(self.clusters_namespace):
            why = f"{self.clusters_namespace!r} is not a namespace name"
            raise InputError("--clusters-namespace", why, "Use lowercase letters, digits and hyphens")
        if dns1123_subdomain(self.cluster_domain):
            why = f"{self.cluster_domain!r} is not a lowercase DNS name"
            raise InputError("--cluster-domain", why, "Use the kubelet's clusterDomain, such as cluster.local")


def run_operator(options: RunOptions) -> None:
    """Run until SIGINT or SIGTERM."""
    import uvloop

    logs.configure()
    dns_domain.configure(options.cluster_domain)
    uvloop.run(_run(options))


async def _run(options: RunOptions) -> None:
    stop = asyncio.Event()
    loop = asyncio.get_running_loop()
    for name in (signal.SIGINT, signal.SIGTERM):
        loop.add_signal_handler(name, stop.set)
    async with Client(_connection(options)) as client:
        if options.webhooks and options.webhook_url:
            await first_of(stop.wait(), _register(client, options.webhook_url, options.systems))
        await Operator(
            _controllers(options.kinds or _kinds_of(options.systems)), client, _options(options, client)
        ).run(stop)


def _connection(options: RunOptions) -> Connection:
    """Load the connection from an explicit kubeconfig, else the pod's ServiceAccount, else kubectl's default."""
    named = options.kubeconfig or options.context or os.environ.get("KUBECONFIG")
    if not named and os.environ.get("KUBERNETES_SERVICE_HOST"):
        return in_cluster()
    return load_kubeconfig(options.kubeconfig, options.context)


def _kinds_of(systems: Sequence[str]) -> list[str]:
    return [kind for system in SYSTEMS if not systems or system.name in systems for kind in system.folders]


def _controllers(kinds: Sequence[str]) -> list[ControllerSpec[Any, Any]]:
    selected = {name.lower() for name in kinds}
    unknown = selected - {spec.kind.kind.lower() for spec in CONTROLLERS}
    if unknown:
        known = ", ".join(kind.kind for kind in KINDS)
        raise InputError("--kinds", f"no such kind: {', '.join(sorted(unknown))}", f"Known kinds: {known}")
    return [spec for spec in CONTROLLERS if not selected or spec.kind.kind.lower() in selected]


def _options(options: RunOptions, client: Client) -> Options:
    namespace = os.environ.get("POD_NAMESPACE") or NAMESPACE
    source = _certificates(options, client, namespace)
    return Options(
        namespace=options.namespace,
        pace=Pace(workers=options.workers, resync=options.resync),
        leadership=Leadership(Key(namespace, "moorage")) if options.leader_elect else None,
        health_bind=options.health_bind,
        metrics_bind=options.metrics_bind,
        admissions=admissions_of(_kinds_of(options.systems)),
        webhooks=WebhookServing(options.webhook_bind, source) if options.webhooks else None,
        allowed=options.allowed,
        clusters_namespace=options.clusters_namespace,
        shutdown_delay=options.shutdown_delay,
        probe_interval=options.probe_interval,
    )


def _certificates(options: RunOptions, client: Client, namespace: str) -> CertificateSource:
    """Use externally managed files if given, whose manager also injects the CA bundle. Otherwise use our own CA."""
    if options.webhook_certificates:
        return Files(Path(options.webhook_certificates))
    host = urlsplit(options.webhook_url or "").hostname
    return SelfManagedCA(client, WebhookLocation(namespace=namespace, extra_names=(host,) if host else ()))


async def _register(client: Client, url: str, systems: Sequence[str] = ()) -> None:
    """Point the webhook configurations at a URL. The webhook server adds the CA bundle later.

    The list is replaced whole, because a webhook cannot have both a URL and the Service reference from `moorage crds`.
    """
    if not url.startswith("https://"):
        raise InputError("--webhook-url", f"{url} is not https", "The API server calls webhooks over https only")
    for configuration in webhook_configurations(admissions_of(_kinds_of(systems)), {"url": url}):
        mutating = configuration["kind"] == "MutatingWebhookConfiguration"
        await _registered(client, MUTATING_WEBHOOKS if mutating else VALIDATING_WEBHOOKS, configuration)


async def _registered(client: Client, rt: ResourceType, configuration: JsonObject) -> None:
    """Create or update one configuration if it differs, keeping its CA bundle."""
    try:
        stored = await client.get(rt, key_of(configuration))
    except NotFound:
        await client.create(rt, configuration)
        return
    before = {hook["name"]: hook["clientConfig"] for hook in stored.get("webhooks") or ()}
    for hook in configuration["webhooks"]:
        if bundle := before.get(hook["name"], {}).get("caBundle"):
            hook["clientConfig"]["caBundle"] = bundle
    if before != {hook["name"]: hook["clientConfig"] for hook in configuration["webhooks"]}:
        await client.patch(rt, key_of(configuration), {"webhooks": configuration["webhooks"]})
