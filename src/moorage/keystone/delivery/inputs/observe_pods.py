"""Find terminating Keystone pods that still serve with previous files.

A Deployment counts as rolled out as soon as its last old pod is terminating. That pod gets new connections until every
kube-proxy has dropped its endpoint, and refuses the users of a backend that it does not have.
"""

from datetime import datetime, timedelta
from typing import Final

from moorage.core import cron
from moorage.core.meta import JsonObject, Key, status_of
from moorage.keystone.addresses import SAML_SUFFIX
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.kube.errors import Forbidden
from moorage.kube.resources import DEPLOYMENTS, PODS
from moorage.runtime.context import ReconcileContext
from moorage.runtime.failures.pod_failures import job_name

from .observe_files import VOLUMES, mounted_secret, pod_secret

_DEFAULT_GRACE_PERIOD: Final = 30


async def old_pods_remain(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> bool:
    """Whether any terminating Keystone pod still runs with an earlier configuration.

    Pods are not cached, so they are listed only during the grace period after a rollout.
    """
    namespace = backend.metadata.namespace
    keystone = backend.spec.keystone_ref.name
    for name in (keystone, keystone + SAML_SUFFIX):
        deployment = ctx.cache.get(DEPLOYMENTS, Key(namespace, name))
        if deployment is None or not _rolled_out_recently(deployment, ctx.now()):
            continue
        labels = ",".join(f"{key}={value}" for key, value in deployment["spec"]["selector"]["matchLabels"].items())
        try:
            pods = (await ctx.client.list(PODS, namespace, labels=labels)).items
        except Forbidden:
            return False
        volume = VOLUMES[backend.spec.type]
        current = mounted_secret(deployment, volume)
        if any(_is_draining(pod, ctx.now()) and pod_secret(pod, volume) != current for pod in pods):
            return True
    return False


def _rolled_out_recently(deployment: JsonObject, now: datetime) -> bool:
    grace = deployment["spec"]["template"]["spec"].get("terminationGracePeriodSeconds", _DEFAULT_GRACE_PERIOD)
    conditions = status_of(deployment).get("conditions") or ()
    updates = (cron.moment(item.get("lastUpdateTime")) for item in conditions if item["type"] == "Progressing")
    return any(update is not None and now < update + timedelta(seconds=grace) for update in updates)


def _is_draining(pod: JsonObject, now: datetime) -> bool:
    """Whether a pod that belongs to no Job is terminating, but still runs within its grace period.

    The deletion timestamp is the end of the grace period. A pod that is stuck on a lost node does not count.
    """
    deadline = cron.moment(pod["metadata"].get("deletionTimestamp"))
    running = status_of(pod).get("phase") == "Running"
    return deadline is not None and deadline > now and running and not job_name(pod)
