"""List a Cinder's pods, and describe their failures without the secrets in their environment."""

from collections.abc import Collection, Iterable, Mapping
from typing import Final
from urllib.parse import unquote, urlsplit

from moorage.core.meta import JsonObject, Key, controlled_by
from moorage.core.remote_errors import redact
from moorage.core.secret_data import secret_data
from moorage.kube.errors import Forbidden
from moorage.openstack.database.connection import CONNECTION_SECRET
from moorage.openstack.kinds import POD, SECRET
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.trial.results import reported_results
from moorage.openstack.trial.run import Run
from moorage.openstack.workloads.jobs import unfinished_jobs
from moorage.runtime.context import ReconcileContext
from moorage.runtime.failures.workload_failures import workload_failures

from .pods import AUTHTOKEN_SECRET, TRANSPORT_SECRET

_PUBLIC_KEYS: Final = ("username", "host", "port", "provider", "type", "queue_type")
"""Keys that a RabbitmqCluster's Secret or our own has beside a password. A cause needs their values."""


async def list_pods(
    ctx: ReconcileContext, cinder: ServiceInstance, labels: Mapping[str, str], extra: str = ""
) -> tuple[JsonObject, ...]:
    """List the Cinder's pods with these labels. Pods are not cached, because a cluster has so many."""
    terms = [f"{name}={value}" for name, value in {**cinder.selector(), **labels}.items()]
    return (
        await ctx.client.list(POD, cinder.owner.key.namespace, labels=",".join(filter(None, [*terms, extra])))
    ).items


async def pod_failures(
    ctx: ReconcileContext,
    cinder: ServiceInstance,
    pods: Collection[JsonObject],
    jobs: Iterable[JsonObject] = (),
    more_secrets: Iterable[str] = (),
) -> dict[str, str]:
    """Return the newest failure of each Job, and that of the other pods under `SERVING`."""
    secrets = [*_derived_values(ctx, cinder), *more_secrets]
    return await workload_failures(ctx, pods, unfinished_jobs(jobs), lambda text: redact(text, secrets))


async def observed_run(ctx: ReconcileContext, cinder: ServiceInstance, job: JsonObject | None) -> Run:
    """Read the pod of a trial's unfinished Job, if the operator may list pods."""
    if job is None or not unfinished_jobs([job]):
        return Run(job)
    try:
        pods = await list_pods(ctx, cinder, job["spec"]["template"]["metadata"]["labels"])
    except Forbidden:
        return Run(job)

    own = [pod for pod in pods if controlled_by(pod, job["metadata"]["uid"])]
    failures = await pod_failures(ctx, cinder, own, [job])
    return Run(job, failures.get(job["metadata"]["name"]), reported_results(own))


def confidential_values(secret: JsonObject | None) -> list[str]:
    """Return the values of a Secret that a failure must not quote."""
    data = secret_data(secret or {})
    return [value.decode(errors="replace").strip() for key, value in data.items() if key not in _PUBLIC_KEYS]


def _derived_values(ctx: ReconcileContext, cinder: ServiceInstance) -> Iterable[str]:
    for suffix in (CONNECTION_SECRET, TRANSPORT_SECRET, AUTHTOKEN_SECRET):
        secret = ctx.cache.get(SECRET, Key(cinder.owner.key.namespace, f"{cinder.name}-{suffix}"))
        for text in confidential_values(secret):
            yield text
            if suffix != AUTHTOKEN_SECRET and (password := urlsplit(text.partition(",")[0]).password):
                yield from (password, unquote(password))
