"""Break one thing under load, and wait until requests and verdicts have recovered: first without it, then with it."""

import asyncio
import signal
import time

from tests.e2e.production.deployment import first_pod, verdicts_become

from moorage.kube import resources

LONG_STREAK = 8
"""Enough volumes for the cluster to drop a frozen member, and for HAProxy to return to the first one."""


async def kill_and_restart(load, member):
    member.kill()
    try:
        await load.recovers(f"{member.name} killed", time.monotonic())
        await verdicts_become(load.api, "Working")
    finally:
        restarted = time.monotonic()
        await asyncio.to_thread(member.start)
        await asyncio.to_thread(member.wait)

    await load.recovers(f"{member.name} restarted", restarted, LONG_STREAK if member.name == "db-1" else 3)


async def freeze_and_resume(load, member):
    member.process.send_signal(signal.SIGSTOP)
    try:
        await load.recovers(f"{member.name} frozen", time.monotonic(), LONG_STREAK)
        await verdicts_become(load.api, "Working")
    finally:
        resumed = time.monotonic()
        member.process.send_signal(signal.SIGCONT)

    await asyncio.to_thread(member.wait)
    await load.recovers(f"{member.name} resumed", resumed, LONG_STREAK)


async def signal_pod(site, load, deployment, number):
    pod = await first_pod(load.api, deployment)
    restarts = pod["status"]["containerStatuses"][0]["restartCount"]

    def is_back(obj):
        [container] = obj["status"]["containerStatuses"]
        return container["restartCount"] > restarts and container["ready"]

    since = time.monotonic()
    site.signal_pod(pod, number)
    await load.api.until(resources.PODS, pod["metadata"]["name"], is_back, 180)

    await load.recovers(f"{deployment} {number.name}", since)
    await verdicts_become(load.api, "Working")
