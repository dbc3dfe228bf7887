"""Stand in for the node that runs a trial's Job."""

from tests.keystone.service.harness import finish_job as finish_job

from moorage.kube.resources import JOBS


async def find_job(client, key):
    found = await client.list(JOBS, key.namespace, fields=f"metadata.name={key.name}")
    return next(iter(found.items), None)


async def expire_job(client, key):
    """Delete the last Job, as the operator does a minute after a failure."""
    if await find_job(client, key):
        await client.delete(JOBS, key, propagation="Background")
