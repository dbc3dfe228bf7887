"""The `moorage run` command."""

from typing import Any

import click

from moorage.cli import completers
from moorage.cli.options import (
    allowed_networks,
    allowed_networks_option,
    context_option,
    kubeconfig_option,
    non_negative_seconds,
    positive_seconds,
    probe_interval_option,
)


@click.command("run")
@click.option(
    "--systems",
    multiple=True,
    help="Run only this system's controllers and webhooks: keystone, cinder, pocketid or delegation. Repeatable.",
)
@click.option(
    "--kinds",
    multiple=True,
    help="Reconcile only this kind. Repeatable. Default: all.",
    shell_complete=completers.kinds,
)
@click.option(
    "--namespace",
    "-n",
    help="Watch only this namespace. Default: the whole cluster.",
    shell_complete=completers.namespaces,
)
@click.option("--leader-elect/--no-leader-elect", default=True, help="Elect a leader among replicas with a Lease.")
@click.option("--webhooks/--no-webhooks", default=True, help="Serve the admission webhooks.")
@click.option("--webhook-bind", default="0.0.0.0:9443", help="Address of the admission webhooks.")
@click.option("--webhook-url", help="URL at which the API server reaches the webhooks. Default: their Service.")
@click.option(
    "--webhook-certificates",
    metavar="FOLDER",
    help="Directory with tls.crt and tls.key, reloaded when they change. Default: self-signed certificates.",
    shell_complete=completers.paths,
)
@click.option("--metrics-bind", default="0.0.0.0:8080", help="Address of /metrics.")
@click.option("--health-bind", default="0.0.0.0:8081", help="Address of /healthz and /readyz.")
@click.option("--workers", type=click.IntRange(1), default=8, help="Concurrent reconciles per kind.")
@click.option("--resync", default="10m", help="Interval at which every resource is reconciled again.")
@click.option(
    "--clusters-namespace", default="c5c3-clusters", help="Namespace of the Secrets that register target clusters."
)
@click.option("--cluster-domain", default="cluster.local", help="DNS domain of Services, on target clusters too.")
@click.option(
    "--shutdown-delay",
    default="0s",
    help="Time for which the webhooks are still served after SIGTERM, while traffic moves to other replicas.",
)
@probe_interval_option
@allowed_networks_option
@kubeconfig_option
@context_option
def command(
    namespace: str | None,
    resync: str,
    probe_interval: str,
    federation_metadata_allow_cidrs: str,
    cluster_domain: str,
    shutdown_delay: str,
    **as_given: Any,
) -> None:
    """Run the operator against a Kubernetes cluster.

    Example:  moorage run --no-webhooks --kubeconfig ~/.kube/config
    """
    from moorage.app.operator import RunOptions, run_operator

    options = RunOptions(
        namespace=namespace or "",
        resync=positive_seconds("--resync", resync),
        probe_interval=positive_seconds("--probe-interval", probe_interval),
        allowed=allowed_networks(federation_metadata_allow_cidrs),
        cluster_domain=cluster_domain.removesuffix("."),
        shutdown_delay=non_negative_seconds("--shutdown-delay", shutdown_delay),
        **as_given,
    )
    run_operator(options)
