"""Stand in for the node that runs a trial's Job."""

from tests.keystone.service.harness import finished_job_status

from moorage.core.meta import key_of
from moorage.kube.resources import JOBS, PODS


async def find_job(client, key):
    found = await client.list(JOBS, key.namespace, fields=f"metadata.name={key.name}")
    return next(iter(found.items), None)


async def expire_job(client, key):
    """Delete the last Job, as the operator does a minute after a failure."""
    if await find_job(client, key):
        await client.delete(JOBS, key, propagation="Background")


async def finish_job(client, job, exit_code, message=""):
    meta, template = job["metadata"], job["spec"]["template"]
    owner = {"apiVersion": "batch/v1", "kind": "Job", "name": meta["name"], "uid": meta["uid"], "controller": True}
    metadata = {**template["metadata"], "name": meta["uid"], "namespace": meta["namespace"], "ownerReferences": [owner]}
    pod = await client.create(PODS, {**template, "metadata": metadata})

    state = {"terminated": {"exitCode": exit_code, "message": message}}
    container = {"name": "trial", "state": state, "image": "x", "imageID": "x", "ready": False, "restartCount": 0}
    status = {"phase": "Failed" if exit_code else "Succeeded", "containerStatuses": [container]}
    await client.patch(PODS, key_of(pod), {"status": status}, subresource="status")
    await client.patch(JOBS, key_of(job), {"status": finished_job_status(failed=bool(exit_code))}, subresource="status")
