"""Runs one history: the workload continues while each fault is created, takes effect and is repaired."""

import asyncio
import random
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, suppress
from functools import partial

import aiohttp
from tests.delegation.partitions.callers import start_callers
from tests.delegation.partitions.evidence import CUT_OFF_EVIDENCE, REQUEST_EVIDENCE, has_had_effect
from tests.delegation.partitions.faults import plan_of
from tests.delegation.partitions.history import NODES, Effect, Fault
from tests.delegation.partitions.recorder import Recorder
from tests.delegation.partitions.rules import RECOVERY_SECONDS, unrecovered_nodes, violations
from tests.delegation.partitions.workers import start_workers
from tests.delegation.partitions.workload import Workload
from tests.real.process import poll
from tests.waiting import until

RESPONSE_SECONDS = 60
EVIDENCE_SECONDS = 90
THREADS = 16
"""Enough that a caller or worker never waits for another."""


async def run_history(site, seed):
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(THREADS))

    async with AsyncExitStack() as stack:
        connector = aiohttp.TCPConnector(force_close=True)
        session = aiohttp.ClientSession(connector=connector, timeout=aiohttp.ClientTimeout(RESPONSE_SECONDS))
        recorder = Recorder(site, await stack.enter_async_context(session))

        workload = Workload(recorder, site.cloud, seed)
        await until(workload.prepare, seconds=EVIDENCE_SECONDS)
        callers = start_callers(recorder, site, workload.steady, stack)
        workers = start_workers(recorder, site, workload, stack)

        # The workers must have accepted a token before Keystone changes, or their first check would already refuse it.
        await asyncio.gather(*(call() for call, _pause in workers))
        await workload.change_users()

        is_over = asyncio.Event()
        async with asyncio.TaskGroup() as tasks:
            chance = random.Random(seed)
            for action, pause in [*workload.actions(), *workers, *((caller.call, 2) for caller in callers)]:
                tasks.create_task(_repeat(action, partial(chance.uniform, 0, 2 * pause), is_over))

            await asyncio.to_thread(_disturb, site, recorder, plan_of(seed))
            is_over.set()

        for node in NODES:
            await until(partial(workload.list_grants, node), seconds=RECOVERY_SECONDS)
            recorder.history.audited_tokens |= site.nodes[node].audited_tokens()
        return recorder.history


async def _repeat(action, next_pause, is_over):
    while not is_over.is_set():
        await action()
        with suppress(TimeoutError):
            async with asyncio.timeout(next_pause()):
                await is_over.wait()


def _disturb(site, recorder, plan):
    history = recorder.history
    _wait_for(history.revocations, EVIDENCE_SECONDS)

    for episode in plan:
        _hold_fault(site, recorder, episode)
        _wait_for(lambda: not unrecovered_nodes(history, history.faults[-1]), RECOVERY_SECONDS)

    _wait_for(lambda: not violations(history, REQUEST_EVIDENCE), EVIDENCE_SECONDS)


def _hold_fault(site, recorder, episode):
    """Cut the network until the episode's time has passed and the history shows its effect."""
    history = recorder.history
    leader = site.etcd.wait_for_leader()

    episode.cut(site, leader, episode.chosen)
    fault = Fault(f"{episode.cut.__name__} (leader {leader}, chosen {episode.chosen})", episode.effect, recorder.now())
    history.faults.append(fault)

    def is_complete():
        fault.has_member_lost_leader |= site.etcd.leader() != leader
        if episode.effect is Effect.ONE_NODE_FAILS and violations(history, CUT_OFF_EVIDENCE):
            return False
        return recorder.now() >= fault.start + episode.seconds and has_had_effect(history, fault)

    try:
        _wait_for(is_complete, EVIDENCE_SECONDS)
    finally:
        fault.end = recorder.now()
        site.network.heal()


def _wait_for(condition, seconds):
    """Return after `seconds` at the latest. A rule then reports what is missing, together with the timeline."""
    with suppress(TimeoutError):
        poll(condition, what="the history's progress", limit=seconds, interval=0.5)
