"""The pod worker, which starts, probes, restarts and stops one pod's containers and reports its status.

It is level-triggered: each sync considers all containers.
"""

import asyncio
import shutil
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace

import structlog

from moorage.core.errors import InputError, MoorageError
from moorage.core.exclusive_pods import exclusions
from moorage.core.meta import JsonObject, controller_of, is_terminating
from moorage.core.timestamps import age, format_timestamp, utc_now
from moorage.kube.errors import NotFound
from moorage.kube.resources import JOBS, PODS
from moorage.node.controllers import job_rules
from moorage.node.network.names import hosts_text, write_hosts
from moorage.node.pods import container as containers
from moorage.node.pods import status
from moorage.node.pods.directories import remove
from moorage.node.pods.ending import Deadline, stop_container, stop_pod
from moorage.node.pods.environment import Missing
from moorage.node.pods.host import Host
from moorage.node.pods.orphans import live_runs, stop_orphans
from moorage.node.pods.plan import hostname
from moorage.node.pods.probe_actions import HandlerRunner, named_ports
from moorage.node.pods.probes import ProbeCallbacks, Prober, ProbeResult
from moorage.node.pods.record import ContainerRecord
from moorage.node.pods.shim import write_json
from moorage.node.pods.starting import start_container
from moorage.node.pods.state_files import read_state, report_damage
from moorage.node.pods.users import user_of
from moorage.node.pods.volumes import PodVolumes, VolumePath
from moorage.process.files import create_directory, write_if_changed
from moorage.process.supervision import log_failure, spawn, supervise
from moorage.runtime.spec import Event

_log = structlog.get_logger("moorage.node.pod")
_RETRY_DELAY = 5.0
"""Seconds before retrying after a failure or a missing dependency."""


class Worker:
    """Manages one pod. `forget` is called once the pod has been removed, and `peers` lists the node's workers."""

    def __init__(
        self, host: Host, pod: JsonObject, forget: Callable[[], None], peers: Callable[[], Iterable[Worker]]
    ) -> None:
        self.host, self.pod, self.uid = host, pod, str(pod["metadata"]["uid"])
        self.folder = host.pod_folder(self.uid)
        self.pod_volumes = PodVolumes(self.folder / "volumes", host.claims, forbidden=host.data)
        self.records: dict[str, ContainerRecord] = {}
        self.failed: tuple[str, str] | None = None
        self.pod_ip, self.gone = "", False
        self.user: int | None = None
        self.places: Mapping[str, VolumePath] = {}
        self.updated = asyncio.Event()
        """Set and replaced whenever the pod changes in the API."""
        self.reported = False
        """Whether the pod's status comes from this node, and not from an earlier one."""
        self._sync_requested, self._forget, self._next_sync = asyncio.Event(), forget, 0.0
        self._recovered = False
        self._next_failure_report = 0.0
        self._peers = peers
        self.admitted = False
        """Whether the pod no longer waits for one that it excludes."""

    def request_sync(self) -> None:
        self._sync_requested.set()

    def changed(self, pod: JsonObject | None) -> None:
        """Accept a new version of the pod, or None if it was deleted."""
        if pod is None:
            self.gone = True
        else:
            self.pod = pod
        self.updated.set()
        self.updated = asyncio.Event()
        self.request_sync()

    async def run(self) -> None:
        """Sync until the pod is removed."""
        loop = asyncio.get_running_loop()
        while True:
            try:
                if await self._sync():
                    break
            except (MoorageError, OSError) as error:
                _log.warning("pod sync failed", pod=self._name, error=str(error))
                await self._report_failure(str(error))
                self.sync_at(loop.time() + _RETRY_DELAY)
            except Exception as error:  # noqa: BLE001  a bug in one sync must not leave the pod unmanaged
                _log.exception("unexpected error in a pod sync", pod=self._name)
                await self._report_failure(f"{type(error).__name__}: {error}")
                self.sync_at(loop.time() + _RETRY_DELAY)
            await self._sleep()
        self._forget()

    def release(self) -> None:
        """Stop managing the pod, and leave it running for the next node."""
        for record in self.records.values():
            if record.prober is not None:
                record.prober.stop()
            if record.run is not None:
                record.run.forget()

    async def end(self) -> None:
        """Stop the containers gracefully. The pod remains in the API and restarts with the next node."""
        if not self._recovered:
            try:
                await self.recover()
            except Exception:
                await stop_orphans(self.folder)  # works without an address or a writable disk
                raise

        running = [record for record in self.records.values() if record.running]
        await stop_pod(self, drained=True)
        for record in running:
            record.note_shutdown()

        await self._report()

    async def _sync(self) -> bool:
        """Sync the pod once. Returns True when it has been removed."""
        self._next_sync = asyncio.get_running_loop().time() + self.host.options.resync
        if not self._recovered:
            await self.recover()
        if self.gone or is_terminating(self.pod):
            await self._finish()
            return True
        if self._finished:
            self._release_resources()
            return False
        if self._job_finished():  # the Job controller is about to delete the pod
            return False
        if self._deadline_exceeded():
            await stop_pod(self)
        elif self._admit() and self._prepare():
            await self._advance()
            if status.phase_of(self.pod, self._view()) in ("Succeeded", "Failed"):
                await stop_pod(self)  # stop the sidecars once the main containers finish
        await self._report()
        return False

    async def recover(self) -> None:
        """Adopt the address and running containers that a previous node left."""
        create_directory(self.folder, 0o700)
        self.folder.chmod(0o700)
        noted = self.folder / "pod.json"
        known = read_state(noted) or {}
        address = known.get("ip") or (self.pod.get("status") or {}).get("podIP", "")
        if not self._finished:
            kept = bool(address) and self.host.addresses.keep(self.uid, address)
            self.pod_ip = address if kept else self.host.addresses.take(self.uid)
        if self.pod_ip:
            desired = user_of(self.pod, self.pod_ip, self.host.data)
            # A moved data directory has other users. A stopped pod follows, or it would lose its claims to new pods.
            running_as = known.get("user") if live_runs(self.folder) else None
            self.user = running_as or desired if desired is not None else None
            self.pod_volumes = replace(self.pod_volumes, owner=self.user)
        if report_damage(noted):
            self.warn("DamagedRecord", f"{noted} is empty or damaged; restarting the pod's containers")
        if not known:
            await stop_orphans(self.folder, as_failed=True)
        meta = self.pod["metadata"]
        named = {"namespace": meta["namespace"], "name": meta["name"], "uid": self.uid}
        facts = {**named, "ip": self.pod_ip, "user": self.user}
        write_json(str(self.folder), "pod.json", facts)
        spec = self.pod["spec"]
        for item in [*(spec.get("initContainers") or ()), *spec["containers"]]:
            if item["name"] in self.records:  # loaded by an interrupted attempt
                continue
            record = await ContainerRecord.load(item, self.folder / "containers" / item["name"])
            self.records[item["name"]] = record
            if record.running:
                self.watch(record)
        self._recovered = True

    @property
    def _finished(self) -> bool:
        return (self.pod.get("status") or {}).get("phase") in ("Succeeded", "Failed")

    def _job_finished(self) -> bool:
        owner = controller_of(self.pod)
        job = self.host.api.get(JOBS, owner.key) if owner is not None and owner.kind == JOBS.kind else None
        return job is not None and job_rules.finished(job) is not None

    @property
    def is_active(self) -> bool:
        """Whether the pod has or may start containers. A force-deleted pod counts until they have exited."""
        return not self._finished and (self.admitted or bool(live_runs(self.folder)))

    def _admit(self) -> bool:
        """Hold the pod back on request, or while one that it excludes is active, as a scheduler would."""
        if not self.is_active and (reason := self.host.options.hold(self.pod)):
            self._block_all("PodInitializing", reason)
            return False

        for selector in () if self.is_active else exclusions(self.pod["spec"]):
            for peer in self._peers():
                other = peer.pod["metadata"]
                same_namespace = other["namespace"] == self.pod["metadata"]["namespace"]
                if same_namespace and selector.matches(other.get("labels")) and peer.is_active:
                    # A message with ContainerCreating would be taken for a failed mount.
                    self._block_all("PodInitializing", f'waiting for pod "{other["name"]}" to stop')
                    return False
        self.admitted = True
        return True

    def _prepare(self) -> bool:
        """Prepare the hosts file and volumes. On failure, record the cause and return False."""
        self.refresh_hosts()
        facts = self.host.facts(self.pod, self.pod_ip)
        volumes = self.pod["spec"].get("volumes") or []
        try:
            if self.places:
                self.pod_volumes.refresh(volumes, facts)
            else:
                self.places = self.pod_volumes.prepare(volumes, facts)
        except (Missing, InputError) as error:
            self._block_all("ContainerCreating", str(error))
            self.warn("FailedMount", str(error))
            return False
        return True

    def refresh_hosts(self) -> None:
        etc = self.folder / "etc"
        name = hostname(self.pod)
        write_hosts(etc, hosts_text(self.pod, self.pod_ip, name, self.host.service_lines()))
        write_if_changed(etc / "hostname", f"{name}\n".encode(), 0o644)
        for path, mode in ((etc, 0o755), (etc / "hosts", 0o644), (etc / "hostname", 0o644)):
            path.chmod(mode)

    async def _advance(self) -> None:
        """Start init containers one at a time, then the main containers."""
        spec = self.pod["spec"]
        for item in spec.get("initContainers") or ():
            record = self.records[item["name"]]
            await self._sync_container(record)
            if status.is_sidecar(item):
                ready = record.prober is not None and record.prober.started
            else:
                ready = record.exit is not None and record.exit.code == 0
            if not ready:
                self._hold_back()
                return
        for item in spec["containers"]:
            await self._sync_container(self.records[item["name"]])

    def _hold_back(self) -> None:
        for item in self.pod["spec"]["containers"]:
            if not self.records[item["name"]].was_started:
                self.records[item["name"]].waiting = status.INITIALIZING

    async def _sync_container(self, record: ContainerRecord) -> None:
        """Start or restart a container if it is due."""
        if record.running:
            return
        now = asyncio.get_running_loop().time()
        if record.exit is not None:
            record.note_exit(now, self.host.options)
            if not status.restarts(self.pod, record.container, record.exit.code):
                return
            if now < record.not_before:
                self._back_off(record, now)
                return
        await start_container(self, record)

    def _back_off(self, record: ContainerRecord, now: float) -> None:
        left = record.not_before - now
        text = (
            f"back-off {self.host.options.restart_backoff.delay(max(record.failures - 2, 0), 0.0):g}s restarting"
            f" failed container={record.name}"
        )
        record.waiting = {"waiting": {"reason": "CrashLoopBackOff", "message": text}}
        self.warn("BackOff", f"Back-off restarting failed container {record.name}")
        self.sync_at(now + left)

    def watch(self, record: ContainerRecord) -> None:
        """Probe a running container, and watch for its exit."""
        assert record.run is not None
        run = record.run
        record.noted = False
        runner = HandlerRunner(self.pod_ip, named_ports(record.container), run)

        def failed(kind: str, message: str, last: bool) -> None:
            self.warn("Unhealthy", f"{kind} probe failed: {message}")
            if last and kind in ("Liveness", "Startup"):
                self.record_event("Killing", f"Container {record.name} failed {kind.lower()} probe, will be restarted")
                self._kill_later(record)

        record.prober = Prober(record.container, runner, ProbeCallbacks(self.request_sync, failed))
        before = self._reported(record)
        record.prober.start(was_started=bool(before.get("started")), was_ready=bool(before.get("ready")))
        spawn(self._await_end(record, run), f"container-{self._name}/{record.name}")

    def _reported(self, record: ContainerRecord) -> JsonObject:
        """Return this run's stored status, so that an adopted container stays ready until a probe fails."""
        reported = self.pod.get("status") or {}
        known = [*(reported.get("containerStatuses") or ()), *(reported.get("initContainerStatuses") or ())]
        mine = record.observed(restarting=False).container_id
        found: JsonObject = next((item for item in known if mine and item.get("containerID") == mine), {})
        return found

    async def _await_end(self, record: ContainerRecord, run: containers.Run) -> None:
        if hook := ((record.container.get("lifecycle") or {}).get("postStart")):
            runner = HandlerRunner(self.pod_ip, named_ports(record.container), run)
            try:
                result = await runner.attempt(hook, float(self.grace))
            except Exception as error:  # noqa: BLE001  it counts as a failed hook
                log_failure("post-start-hook", error, pod=self._name)
                result = ProbeResult(False, "the hook failed unexpectedly; see the node's log")
            if not result.good and not run.ended.is_set():
                self.warn("FailedPostStartHook", result.message)
                self._kill_later(record)
        await run.ended.wait()
        if record.run is run and record.prober is not None:
            record.prober.stop()
        self.request_sync()

    def _kill_later(self, record: ContainerRecord) -> None:
        run, deadline = record.run, Deadline.of(self)

        async def stop() -> None:
            if record.run is run:  # a retry must not stop the container's next run
                await stop_container(self, record, deadline)

        supervise(stop, f"stop-{self._name}/{record.name}")

    @property
    def grace(self) -> float:
        """The termination grace period in seconds."""
        meta, spec = self.pod["metadata"], self.pod["spec"]
        requested = meta.get("deletionGracePeriodSeconds")
        return float(spec.get("terminationGracePeriodSeconds", 30) if requested is None else requested)

    def _deadline_exceeded(self) -> bool:
        """Whether `activeDeadlineSeconds` has passed. If not, schedule a sync for when it will."""
        limit = self.pod["spec"].get("activeDeadlineSeconds")
        began = (self.pod.get("status") or {}).get("startTime")
        if self.failed is not None:
            return True
        if limit is None or began is None:
            return False
        left = limit - age(began, utc_now())
        if left <= 0:
            self.failed = ("DeadlineExceeded", "Pod was active on the node longer than the specified deadline")
            return True
        self.sync_at(asyncio.get_running_loop().time() + left)
        return False

    async def _finish(self) -> None:
        """Stop the pod, and remove it from disk and from the API."""
        await stop_pod(self)
        self._release_resources()
        shutil.rmtree(self.folder, ignore_errors=True)
        remove(self.host.log_folder(self.pod), self.host.logs)
        if not self.gone:
            await self._report()
            await self.host.api.finish_pod(self.pod)

    def _release_resources(self) -> None:
        """Release the pod's volumes, address and cgroups."""
        self.pod_volumes.remove()
        self.places = {}
        self.host.addresses.release(self.uid)
        self.host.cgroups.remove(self.uid)

    async def _report(self, view: status.View | None = None) -> None:
        if self._finished:  # without local records, as after a restore, the pod would turn Pending and run again
            return
        try:
            await self.host.api.set_status(PODS, self.pod, status.pod_status(self.pod, view or self._view()))
            self.reported = True
        except NotFound:
            self.gone = True
            self.request_sync()

    async def _report_failure(self, message: str) -> None:
        """Report a failed sync in an event, and as the state of each container that has no process.

        Running containers stay ready while their probes pass, so that a full disk does not also stop their traffic.
        """
        now = asyncio.get_running_loop().time()
        if now < self._next_failure_report:  # a new status triggers a sync, whose error may read differently
            return
        self._next_failure_report = now + _RETRY_DELAY

        waiting = {"waiting": {"reason": "RunContainerError", "message": message}}
        try:
            self.warn("FailedSync", message)

            records = self.records.items()
            observed = {name: self._container_status(replace(record, waiting=waiting)) for name, record in records}
            view = replace(self._view(), containers=observed, unobserved=waiting)

            # Live containers must first be adopted, and a pod must not finish before they have stopped.
            premature = not self._recovered or status.phase_of(self.pod, view) in ("Succeeded", "Failed")
            if not (premature and live_runs(self.folder)):
                await self._report(view)
        except Exception as error:  # noqa: BLE001  the next sync tries again
            _log.warning("pod status not reported", pod=self._name, error=str(error))

    def _view(self) -> status.View:
        observed = {name: self._container_status(record) for name, record in self.records.items()}
        return status.View(
            observed, self.pod_ip, "127.0.0.1", format_timestamp(utc_now()), self.failed, self._extra_conditions()
        )

    def _container_status(self, record: ContainerRecord) -> status.ContainerStatus:
        code = record.exit.code if record.exit is not None else 0
        again = record.exit is not None and self.failed is None and status.restarts(self.pod, record.container, code)
        return record.observed(restarting=again)

    def _extra_conditions(self) -> list[JsonObject]:
        """Return a condition if resource limits cannot be enforced."""
        limited = any((item.get("resources") or {}).get("limits") for item in self.pod["spec"]["containers"])
        if not limited or self.host.cgroups.base is not None:
            return []
        condition = {"type": "moorage.internal/ResourceLimits", "status": "False", "reason": "CgroupUnavailable"}
        return [{**condition, "message": f"limits are not enforced: {self.host.cgroups.reason}"}]

    def _block_all(self, reason: str, message: str) -> None:
        for record in self.records.values():
            if not record.was_started:
                record.waiting = {"waiting": {"reason": reason, "message": message}}
        self.sync_at(asyncio.get_running_loop().time() + _RETRY_DELAY)

    def warn(self, reason: str, message: str) -> None:
        self.host.api.record_event(self.pod, Event("Warning", reason, message))

    def record_event(self, reason: str, message: str) -> None:
        self.host.api.record_event(self.pod, Event("Normal", reason, message))

    def sync_at(self, when: float) -> None:
        """Sync no later than `when`, on the event loop's clock."""
        self._next_sync = min(self._next_sync, when)

    async def _sleep(self) -> None:
        left = self._next_sync - asyncio.get_running_loop().time()
        try:
            async with asyncio.timeout(max(left, 0.0)):
                await self._sync_requested.wait()
        except TimeoutError:
            return
        finally:
            self._sync_requested.clear()

    @property
    def _name(self) -> str:
        return f"{self.pod['metadata']['namespace']}/{self.pod['metadata']['name']}"
