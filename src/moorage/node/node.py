"""Run the node's pod workers, controllers and Service proxies.

A clean stop terminates all pods. After a crash they keep running, and the next node on the same data directory adopts
them or stops those that were deleted.
"""

import asyncio
import contextlib
import os
import shutil
from collections.abc import Callable
from pathlib import Path

import structlog

from moorage.core.meta import JsonObject, Key, key_of, text_at
from moorage.kube.client import Client
from moorage.kube.resources import CONFIG_MAPS, DEPLOYMENTS, PODS, PVCS, REPLICA_SETS, SECRETS, SERVICES
from moorage.node.api import Api
from moorage.node.cgroups import Cgroups
from moorage.node.controllers import binding, cronjob, deployment, disruption, job, replicaset
from moorage.node.controllers import claim as claims
from moorage.node.controllers.loop import Controller, run_all
from moorage.node.images.store import ImageStore
from moorage.node.network.addresses import PODS as POD_NETWORK
from moorage.node.network.addresses import claim
from moorage.node.network.services import is_ready, selects
from moorage.node.network.traffic import ServiceProxy
from moorage.node.options import HOST_IMAGE, NodeOptions
from moorage.node.pods.directories import remove
from moorage.node.pods.host import Host
from moorage.node.pods.launch import install
from moorage.node.pods.orphans import stop_orphans
from moorage.node.pods.state_files import read_state
from moorage.node.pods.users import record_user_seed
from moorage.node.pods.worker import Worker
from moorage.process.supervision import spawn, supervise
from moorage.runtime.tasks import first_of

_log = structlog.get_logger("moorage.node")
_RESUME_INTERVAL = 0.1
_OPENSTACK_MANAGERS = ("keystone-operator", "cinder-operator")


class Node:
    """The embedded node. `run` may be called only once."""

    def __init__(self, client: Client, data_dir: Path, options: NodeOptions | None = None) -> None:
        self.options = options or NodeOptions()
        self.api = Api.over(client)
        self.traffic = ServiceProxy(self.api, self.options.publications)
        self._data = data_dir.resolve()
        self._workers: dict[str, tuple[Worker, asyncio.Task[None]]] = {}
        self._stopping = False
        self._host: Host | None = None
        self._last_lines = ""
        self._were_serving: list[Key] = []

    async def run(
        self, stop: asyncio.Event, *, leave_pods: bool = False, serving: Callable[[], None] = lambda: None
    ) -> None:
        """Run until `stop` is set, then terminate all pods gracefully.

        Args:
            leave_pods: leave the pods running for the next node.
            serving: called as soon as Services reach the pods that are still running.

        Raises:
            AddressesExhausted: no loopback block is free.
            ExternalError: a published address cannot be bound.
        """
        self._data.chmod(0o700)
        os.umask(0o022)  # pod users read images and hosts files; the data directory itself is private
        with contextlib.suppress(OSError):  # a full disk must not prevent the start; the next one records it
            record_user_seed(self._data)
        pool = claim(POD_NETWORK, self._data / "node" / "addresses")
        recipes = (*self.options.recipes, HOST_IMAGE)
        images = ImageStore(recipes, self.options.cache, self.options.say, self.sync_all)
        supervisor = install(self._data / "node" / "supervisor")
        self._host = Host(
            self.api, images, pool, Cgroups.detect(), self.options, self._data, self.traffic.lines, supervisor
        )
        watching = spawn(self.api.run(), "node-watches")
        controllers: asyncio.Task[None] | None = None
        try:
            await first_of(self.api.synced(), stop.wait(), asyncio.shield(watching))
            if not stop.is_set():
                deployments = self.api.list(DEPLOYMENTS)
                self._were_serving = [
                    key_of(item) for item in deployments if item.get("status", {}).get("readyReplicas")
                ]
                await self.traffic.publish()
                await self.traffic.resume()
                serving()
                await self._end_orphans(self._host)
                controllers = spawn(run_all(self.api, self._connect(self._host)), "node-controllers")
                # A background task that fails meanwhile fails the node.
                await first_of(stop.wait(), asyncio.shield(watching), asyncio.shield(controllers))
            elif not leave_pods:  # no worker has adopted what an earlier node left
                await asyncio.gather(*map(stop_orphans, self._pod_folders()))
        finally:
            self._stopping = True
            await _cancelled(controllers)
            await (self._leave() if leave_pods else self.stop_all())
            await self.traffic.close()
            await images.close()
            await self.api.recorder.drain(1.0)
            await _cancelled(watching)
            pool.close()

    async def await_resumed(self, timeout: float) -> list[Key]:
        """Wait until each Deployment that had a ready pod before this start has one again. Return those that do not.

        Until then, conditions such as a Keystone's Ready may still describe the previous run.
        """
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(timeout):
                while any(map(self._is_resuming, self._were_serving)):  # noqa: ASYNC110  no single event covers it
                    await asyncio.sleep(_RESUME_INTERVAL)
        return list(filter(self._is_resuming, self._were_serving))

    def _is_resuming(self, key: Key) -> bool:
        deployment = self.api.get(DEPLOYMENTS, key)
        if deployment is None or deployment["spec"].get("replicas") == 0 or self.options.hold(deployment):
            return False
        pods = [pod for owner in self.api.owned(REPLICA_SETS, deployment) for pod in self.api.owned(PODS, owner)]
        reported = {uid for uid, (worker, _) in self._workers.items() if worker.reported}
        return not any(pod["metadata"]["uid"] in reported and is_ready(pod) for pod in pods)

    async def stop_all(self) -> None:
        """Terminate all pods. They remain in the API and restart with the next node.

        Services stop accepting connections first, so pods need not wait for traffic to drain.
        Backing servers, such as a database or a broker, stop last, because their clients cannot finish without them.
        """
        self._stopping = True
        servers = [worker for worker in self._all_workers() if self._is_backing_server(worker.pod)]
        await self.traffic.drain(spared=[worker.pod for worker in servers])
        clients = [worker for worker in self._all_workers() if worker not in servers]
        await self._cancel_workers()
        await self._end(clients)

        await self.traffic.drain()
        await self._end(servers)
        self._workers.clear()

    def _is_backing_server(self, pod: JsonObject) -> bool:
        """Whether a Service leads to the pod, unless it belongs to an OpenStack service."""
        if text_at(pod, "metadata", "labels", "app.kubernetes.io/managed-by") in _OPENSTACK_MANAGERS:
            return False
        return any(selects(service, pod) for service in self.api.list(SERVICES, pod["metadata"]["namespace"]))

    async def _end(self, workers: list[Worker]) -> None:
        ended = await asyncio.gather(*(worker.end() for worker in workers), return_exceptions=True)
        for worker, outcome in zip(workers, ended, strict=True):
            worker.release()
            if isinstance(outcome, Exception):
                _log.warning("pod not ended cleanly", pod=worker.uid, error=str(outcome))

    async def _leave(self) -> None:
        await self._cancel_workers()
        for worker, _ in self._workers.values():
            worker.release()
        self._workers.clear()

    async def _cancel_workers(self) -> None:
        tasks = [task for _, task in self._workers.values()]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    def _connect(self, host: Host) -> list[Controller]:
        """Create and subscribe the controllers.

        The proxy comes first, to see a terminating pod before its worker does.
        """
        budgets = disruption.controller()
        controllers = [
            self.traffic.controller(),
            binding.controller(self.options.name),
            deployment.controller(),
            replicaset.controller(self.options.name),
            job.controller(self.options.name, self.options.job_backoff),
            cronjob.controller(),
            claims.controller(self.api, host.claims),
            budgets,
        ]
        for controller in controllers:
            controller.connect(self.api)
        listen = self.api.reflectors
        listen[PODS].subscribe(lambda old, new: disruption.enqueue_for(self.api, budgets, new or old or {}))
        listen[PODS].subscribe(lambda old, new: self._pod_changed(host, old, new))
        listen[SERVICES].subscribe(lambda _old, _new: self._refresh_hosts())
        for resource in (CONFIG_MAPS, SECRETS, PVCS):
            listen[resource].subscribe(self._named_changed)
        return controllers

    def _pod_changed(self, host: Host, old: JsonObject | None, new: JsonObject | None) -> None:
        pod = new or old or {}
        uid = str(pod["metadata"]["uid"])
        if old is not None and new is not None and old["metadata"]["uid"] != uid:
            self._pod_changed(host, old, None)
        known = self._workers.get(uid)
        if known is not None:
            known[0].changed(new)
        elif new is not None and not self._stopping and self._is_ours(new):
            worker = Worker(host, new, lambda: self._forget(uid), self._all_workers)
            self._workers[uid] = (worker, supervise(worker.run, f"pod-{uid}"))
        if any(item is None or (item.get("status") or {}).get("podIP") is None for item in (old, new)):
            self._refresh_hosts()

    def _is_ours(self, pod: JsonObject) -> bool:
        return bool(pod["spec"].get("nodeName") == self.options.name)

    def _forget(self, uid: str) -> None:
        self._workers.pop(uid, None)
        for worker in self._all_workers():
            if not worker.admitted:
                worker.request_sync()

    def _all_workers(self) -> list[Worker]:
        return [worker for worker, _ in self._workers.values()]

    def _named_changed(self, old: JsonObject | None, new: JsonObject | None) -> None:
        namespace = (new or old or {})["metadata"]["namespace"]
        for worker, _ in self._workers.values():
            if worker.pod["metadata"]["namespace"] == namespace:
                worker.request_sync()

    def _refresh_hosts(self) -> None:
        lines = self.traffic.lines()
        if lines != self._last_lines:
            self._last_lines = lines
            for worker, _ in self._workers.values():
                worker.refresh_hosts()

    def sync_all(self) -> None:
        """Make every pod worker sync soon."""
        for worker, _ in self._workers.values():
            worker.request_sync()

    async def _end_orphans(self, host: Host) -> None:
        """Stop and remove local pods that no longer exist in the API."""
        desired = {str(pod["metadata"]["uid"]) for pod in self.api.list(PODS)}
        left = [item for item in self._pod_folders() if item.name not in desired]
        await asyncio.gather(*(stop_orphans(item) for item in left))
        for item in left:
            self._forget_logs(item)
            host.cgroups.remove(item.name)
            shutil.rmtree(item, ignore_errors=True)

    def _pod_folders(self) -> list[Path]:
        return list(self._data.glob("node/pods/*"))

    def _forget_logs(self, folder: Path) -> None:
        with contextlib.suppress(OSError, ValueError):
            facts = read_state(folder / "pod.json")
            if facts and self.api.get(PODS, Key(facts["namespace"], facts["name"])) is None:
                logs = self._data / "logs"
                remove(logs / facts["namespace"] / facts["name"], logs)


async def _cancelled(task: asyncio.Task[None] | None) -> None:
    if task is not None:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
