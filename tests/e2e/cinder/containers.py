"""Find, kill and measure the container of one of a deployment's services."""

import asyncio
import contextlib
import os
import signal
import threading
from dataclasses import dataclass
from pathlib import Path

from tests.e2e.cinder.deployment import CinderDeployment, session
from tests.e2e.cloud import condition
from tests.e2e.one_machine.machine import command_line
from tests.real.process import poll

from moorage.core.meta import is_terminating, key_of
from moorage.kube import resources

BACKUP = "backup"


def _read_each_process(read):
    for folder in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):  # it has exited
            yield int(folder.name), read(folder)


@dataclass
class Container:
    """The running container of the backup service, or of the volume service of the backend `name`."""

    deployment: CinderDeployment
    name: str

    def __post_init__(self):
        [self.pod] = asyncio.run(self._pods())
        mounts = _read_each_process(lambda folder: (folder / "mountinfo").read_text())
        in_pod = [pid for pid, text in mounts if self.pod["metadata"]["uid"] in text]

        service = next(pid for pid in in_pod if command_line(pid).startswith("python3 /opt/moorage/run_"))
        self._namespace = Path(f"/proc/{service}/ns/pid").readlink()

    def pids(self):
        namespaces = _read_each_process(lambda folder: (folder / "ns/pid").readlink())
        return [pid for pid, namespace in namespaces if namespace == self._namespace]

    def kill(self):
        """Kill every process, as the kernel does when memory runs out, and wait until the service is back."""
        for pid in self.pids():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

        asyncio.run(self._delete_pod())  # a new pod starts without the growing delay of a restart
        poll(self.is_replaced, what="a new pod", limit=180, interval=0.5)

    def memory_mib(self):
        """The memory that the kernel cannot reclaim at a limit. A page that several processes share counts once."""
        kib = 0
        for pid in self.pids():
            with contextlib.suppress(OSError):
                lines = Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines()
                kib += sum(int(line.split()[1]) for line in lines if line.startswith(("Pss_Anon", "Pss_Shmem")))
        return kib // 1024

    @contextlib.contextmanager
    def sampling_memory(self):
        samples = [self.memory_mib()]
        finished = threading.Event()

        def sample():
            while not finished.wait(0.1):
                samples.append(self.memory_mib())

        thread = threading.Thread(target=sample)
        thread.start()
        try:
            yield samples
        finally:
            finished.set()
            thread.join()

    def is_replaced(self):
        """Whether another pod of the service is ready."""
        others = [pod for pod in asyncio.run(self._pods()) if pod["metadata"]["uid"] != self.pod["metadata"]["uid"]]
        return any(condition(pod, "Ready")[0] == "True" for pod in others)

    async def _pods(self):
        labels = f"cinder.openstack.c5c3.io/backend={self.name},app.kubernetes.io/component=volume"
        if self.name == BACKUP:
            labels = "app.kubernetes.io/component=backup"

        async with session(self.deployment) as api:
            listed = await api.client.list(resources.PODS, api.namespace, labels=labels)
        return [pod for pod in listed.items if not is_terminating(pod)]

    async def _delete_pod(self):
        async with session(self.deployment) as api:
            await api.client.delete(resources.PODS, key_of(self.pod))
