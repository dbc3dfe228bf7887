"""Run a management command once, in a Job derived from a service's Deployment."""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress

from moorage.core.errors import ExternalError, MoorageError, RefusedError
from moorage.core.meta import JsonObject, Key, key_of, status_of
from moorage.keystone.service.config.cache_backend import manage_program
from moorage.kube.client import Client
from moorage.kube.errors import NotFound
from moorage.kube.resources import CORE_EVENTS, DEPLOYMENTS, JOBS, PODS
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.workloads.pods import manage_argv

_POLL = 0.25
_KEPT_SECONDS = 600
"""How long a finished Job remains if this process was killed before it could delete it."""
_SERVER_ONLY = ("args", "ports", "startupProbe", "readinessProbe", "livenessProbe", "lifecycle", "restartPolicy")


def manage_job(instance: ServiceInstance, deployment: JsonObject, args: Sequence[str]) -> JsonObject:
    profile = instance.profile
    api = next(item for item in deployment["spec"]["template"]["spec"]["containers"] if item["name"] == profile.name)
    command = manage_argv(profile, args, manage_program(api.get("env") or []))
    return derived_job(instance, deployment, {**api, "command": command})


def derived_job(
    instance: ServiceInstance, deployment: JsonObject, server: JsonObject, sidecars: Sequence[str] = ()
) -> JsonObject:
    """Build a Job that runs one of the Deployment's containers, with the named sidecars.

    Its pod lacks the component label, so the Service sends it no requests.
    """
    pod = dict(deployment["spec"]["template"]["spec"])
    container = {name: value for name, value in server.items() if name not in _SERVER_ONLY}
    setup = [
        item
        for item in pod.get("initContainers") or ()
        if item.get("restartPolicy") != "Always" or item["name"] in sidecars
    ]
    mounted = {mount["name"] for item in [container, *setup] for mount in item.get("volumeMounts") or ()}
    pod |= {
        "containers": [container],
        "initContainers": setup,
        "volumes": [volume for volume in pod["volumes"] if volume["name"] in mounted],
        "restartPolicy": "Never",
    }
    # These rules spread the replicas, and could leave no node for the Job.
    pod.pop("topologySpreadConstraints", None)
    if "affinity" in pod:
        pod["affinity"] = {name: rule for name, rule in pod["affinity"].items() if name != "podAntiAffinity"}

    # On one machine, an annotation chooses the host user that may read an export.
    annotations = deployment["spec"]["template"]["metadata"].get("annotations") or {}
    template = {"metadata": {"labels": instance.labels, "annotations": annotations}, "spec": pod}
    return {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": {"generateName": f"{instance.name}-manage-", "namespace": instance.owner.key.namespace},
        "spec": {"backoffLimit": 0, "ttlSecondsAfterFinished": _KEPT_SECONDS, "template": template},
    }


async def run_manage(
    client: Client, instance: ServiceInstance, args: Sequence[str], emit: Callable[[str], None], start_timeout: float
) -> int:
    key = instance.owner.key
    kind = instance.owner.kind
    try:
        deployment = await client.get(DEPLOYMENTS, key)
    except NotFound as error:
        fix = f"Run `moorage wait {kind} {key.name} -n {key.namespace}` first"
        raise RefusedError(f"{kind} {key.name}", "has no Deployment yet", fix) from error

    return await run_job(client, manage_job(instance, deployment, args), emit, start_timeout)


async def run_job(client: Client, manifest: JsonObject, emit: Callable[[str], None], start_timeout: float) -> int:
    """Run the Job, pass each line of its output to `emit`, delete it, and return its exit code."""
    [container] = manifest["spec"]["template"]["spec"]["containers"]
    job = key_of(await client.create(JOBS, manifest))
    try:
        pod = await _started_pod(client, job, start_timeout)
        async for line in client.logs(pod, container=container["name"], follow=True):
            emit(line)

        while True:
            current = await client.get(PODS, pod)
            if ended := _state(current).get("terminated"):
                return int(ended["exitCode"])
            _raise_if_failed(current)
            await asyncio.sleep(_POLL)
    finally:
        with suppress(MoorageError):  # must not mask the result; the Job also expires by itself
            await client.delete(JOBS, job, propagation="Background")


async def _started_pod(client: Client, job: Key, timeout: float) -> Key:
    loop = asyncio.get_running_loop()
    deadline = loop.time() + timeout
    while True:
        pods = (await client.list(PODS, job.namespace, labels=f"batch.kubernetes.io/job-name={job.name}")).items
        for pod in pods:
            if _state(pod).keys() & {"running", "terminated"}:
                return key_of(pod)
            _raise_if_failed(pod)
        if loop.time() >= deadline:
            cause = await _last_warning(client, key_of(pods[0]) if pods else job)
            raise ExternalError(
                f"Job {job.name}", f"did not start within {timeout:g}s{cause}", "Fix that, or raise --start-timeout"
            )
        await asyncio.sleep(_POLL)


def _state(pod: JsonObject) -> JsonObject:
    statuses = status_of(pod).get("containerStatuses") or [{}]
    return statuses[0].get("state") or {}


def _raise_if_failed(pod: JsonObject) -> None:
    """Report a pod that failed without an exit code of the command, such as when the database is unreachable."""
    status = status_of(pod)
    if status.get("phase") != "Failed":
        return
    ends = [(item.get("state") or {}).get("terminated") or {} for item in status.get("initContainerStatuses") or ()]
    causes = [end.get("message", "").strip() for end in ends if end.get("exitCode")]
    cause = next(filter(None, [*causes, status.get("message"), status.get("reason")]), "no cause was reported")
    raise ExternalError(f"Pod {pod['metadata']['name']}", f"failed: {cause}")


async def _last_warning(client: Client, subject: Key) -> str:
    with suppress(MoorageError):
        events = await client.list(CORE_EVENTS, subject.namespace, fields=f"involvedObject.name={subject.name}")
        if warnings := [item for item in events.items if item.get("type") == "Warning"]:
            return f": {warnings[-1].get('message', '')}"
    return ""
