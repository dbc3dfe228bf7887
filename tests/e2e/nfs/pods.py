"""Run the containers of a rendered Deployment in the virtual machine.

Commands, variables, files, users and mount propagation come from the manifest. Each container is a mount namespace on
the Cinder image. There is no kubelet, so the test starts each container itself.
"""

from __future__ import annotations

import itertools
import json
import shlex
import subprocess
import sys
import uuid
from dataclasses import dataclass, field
from pathlib import Path

import yaml
from tests.e2e.nfs.vm import SHARED, VirtualMachine
from tests.examples import EXAMPLES
from tests.real.process import poll

from moorage.core.meta import JsonObject
from moorage.node.images.rootfs import RootFs
from moorage.node.pods.environment import PodContext, command, environment
from moorage.node.pods.volumes import PodVolumes

POD_IP = "127.0.0.1"
LIMIT = 150
"""Seconds that a change may take to show, on an emulated processor."""
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
PROPAGATION = {"Bidirectional": "rshared", "HostToContainer": "rslave", "None": "rprivate"}
_PAUSE = "sleep 1"
"""Between polls, so that they leave the guest's one core to the containers."""
Rendered = dict[tuple[str, str], JsonObject]


def nfs_backend(name: str, server: str, path: str, **nfs: str) -> JsonObject:
    backend = yaml.safe_load((EXAMPLES / "cinder-backends" / "nfs.yaml").read_text())
    backend["metadata"]["name"], backend["spec"]["nfs"] = name, {"server": server, "path": path, **nfs}
    return backend


def render(folder: Path, documents: list[JsonObject], **cinder_spec: JsonObject) -> Rendered:
    """The objects, by kind and name, that `moorage render` prints for examples/cinder and `documents`."""
    files = sorted((EXAMPLES / "cinder").glob("*.yaml"))
    example = [item for file in files for item in yaml.safe_load_all(file.read_text())]
    [spec] = [item["spec"] for item in example if item["kind"] == "Cinder"]
    spec["database"]["host"], spec["messaging"]["hosts"] = POD_IP, [POD_IP]
    spec |= {"keystoneEndpoint": f"http://{POD_IP}:5000/v3", **cinder_spec}
    given, out = folder / "given.yaml", folder / "rendered"
    given.write_text(yaml.safe_dump_all(example + documents))
    subprocess.run([sys.executable, "-m", "moorage.cli", "render", given, "--out", out], check=True)
    objects = [yaml.safe_load(file.read_text()) for file in out.glob("openstack/*/*.yaml")]
    return {(item["kind"], item["metadata"]["name"]): item for item in objects}


@dataclass
class Pod:
    vm: VirtualMachine
    image: RootFs
    rendered: Rendered
    deployment: str
    name: str = field(default_factory=lambda: f"pod-{uuid.uuid4().hex[:8]}")
    _pids: dict[str, int] = field(default_factory=dict)

    def create_volumes(self) -> None:
        """Keep projected volumes in the shared folder, where `update` can reach them, and others in the guest."""
        self._projected.prepare([item for item in self._spec["volumes"] if "emptyDir" not in item], self._context)
        lines = [f"mkdir {self._local}", f"mount -t tmpfs --make-shared tmpfs {self._local}"]
        lines += [f"mkdir -m 777 {self._source(item['name'])}" for item in self._spec["volumes"] if "emptyDir" in item]
        self.vm.run("\n".join(lines))

    def update(self, rendered: Rendered) -> None:
        """Refresh the projected files, as the kubelet does. The change must not be one that replaces the pod."""
        before, self.rendered = self._template, rendered
        assert self._template == before
        self._projected.refresh(self._spec["volumes"], self._context)

    def start(self, container: str) -> None:
        log = SHARED / self.name / f"{container}.log"
        self._pids[container] = int(self.vm.run(f"{self._launcher(container)} >>{log} 2>&1 & echo $!"))

    def stop(self, container: str, signal: str = "TERM") -> None:
        """Signal the container, and wait until it has exited."""
        pid = self._pids.pop(container)
        self.vm.run(f"kill -{signal} {pid}; timeout 60 tail --pid={pid} --sleep-interval=0.2 -f /dev/null")

    def delete(self) -> None:
        for container in reversed(list(self._pids)):
            self.stop(container)

    def output(self, container: str) -> str:
        """Run the container until it exits, and return what it printed."""
        return self.vm.run(f"{self._launcher(container)} 2>&1 || true").strip()

    def python(self, container: str, source: str) -> str:
        """Run Python code in place of the container's program, with the same options, and return its output."""
        return self.vm.run(self._launcher(container, ("python3", "-c", source)))

    def mounted(self) -> list[tuple[str, set[str]]]:
        """The share and the options of each NFS mount that has propagated to the pod's volumes."""
        rows = sorted(
            line.split() for line in self.vm.run(f"grep ' {self._local}/.* nfs' /proc/mounts || true").splitlines()
        )
        return [(row[0], set(row[3].split(","))) for row in rows]

    def wait_for_shares(self, *shares: str) -> None:
        """Wait until exactly these are mounted."""

        def reached() -> bool:
            self.vm.run(_PAUSE)
            return [share for share, _ in self.mounted()] == sorted(shares)

        poll(reached, what=f"the pod has mounted {shares}", limit=LIMIT)

    def may_start(self) -> bool:
        """Whether the monitor's startup probe passes, which the pod's main container waits for."""
        return bool(self._get(self._monitor_probe["path"]))

    def wait_for_storage(self) -> JsonObject:
        """Wait for the startup probe, and return the monitor's status."""
        poll(self.may_start, what="the storage works", limit=LIMIT)
        return json.loads(self._get("/status"))

    def wait_for_fault(self, reason: str) -> str:
        """Wait until the monitor reports `reason`, and return its message."""
        status: JsonObject = {}

        def reported() -> bool:
            status.update(json.loads(self._get("/status") or "{}"))
            return status.get("reason") == reason

        poll(reported, what=f"the monitor reports {reason}", limit=LIMIT)
        return status["message"]

    def logs(self) -> str:
        return "".join(f"{log.name}:\n{log.read_text()}" for log in (self.vm.shared / self.name).glob("*.log"))

    @property
    def _template(self) -> JsonObject:
        return self.rendered["Deployment", self.deployment]["spec"]["template"]

    @property
    def _spec(self) -> JsonObject:
        return self._template["spec"]

    @property
    def _context(self) -> PodContext:
        pod = {"metadata": {"name": self.name, "namespace": "openstack"}, "spec": self._spec}
        return PodContext(pod, lambda kind, name: self.rendered.get((kind, name)), POD_IP)

    @property
    def _projected(self) -> PodVolumes:
        folder = self.vm.shared / self.name
        return PodVolumes(folder, claims=folder, owner=self._spec["securityContext"]["fsGroup"])

    @property
    def _local(self) -> Path:
        return Path("/run") / self.name

    @property
    def _monitor_probe(self) -> JsonObject:
        return self._container("monitor")["startupProbe"]["httpGet"]

    def _get(self, path: str) -> str:
        """The monitor's response, or "" if the request fails."""
        return self.vm.run(f"busybox wget -qO- http://{POD_IP}:{self._monitor_probe['port']}{path} || true; {_PAUSE}")

    def _container(self, name: str) -> JsonObject:
        return {item["name"]: item for item in self._spec.get("initContainers", []) + self._spec["containers"]}[name]

    def _source(self, volume: str) -> Path:
        [found] = [item for item in self._spec["volumes"] if item["name"] == volume]
        return self._local / volume if "emptyDir" in found else SHARED / self.name / volume

    def _launcher(self, name: str, program: tuple[str, ...] = ()) -> str:
        """A shell command that becomes the container's process. `program` replaces the words before the options."""
        container = self._container(name)
        security = self._spec["securityContext"] | container["securityContext"]
        variables = {"PATH": PATH, **self.image.environment, **environment(container, self._context)}
        argv = command(container, (), variables)
        if program:
            argv = [*program, *itertools.dropwhile(lambda word: not word.startswith("--"), argv)]
        lines = [
            "mount -t tmpfs tmpfs /media && cd /media && mkdir upper work root",
            "mount -t overlay -o lowerdir=/image,upperdir=upper,workdir=work overlay root",
            "mount -t proc proc root/proc && mount --bind /dev root/dev",
            *map(self._mount_command, sorted(container["volumeMounts"], key=lambda mount: mount["mountPath"])),
        ]
        if security.get("readOnlyRootFilesystem"):
            lines.append("mount -o remount,bind,ro /media/root")
        process = ["chroot", f"--userspec={security['runAsUser']}:{security['runAsGroup']}", "root", "env", "-i"]
        process += [*(f"{key}={value}" for key, value in variables.items()), *argv]
        script = self.vm.shared / self.name / f"{name}.sh"
        script.write_text("\n".join([*lines, f"exec {shlex.join(process)}\n"]))
        return f"unshare --mount --propagation unchanged sh -e {SHARED / self.name / script.name}"

    def _mount_command(self, mount: JsonObject) -> str:
        source, target = self._source(mount["name"]) / mount.get("subPath", ""), f"root{mount['mountPath']}"
        create = f"[ -e {target} ] || install -D /dev/null {target}" if "subPath" in mount else f"mkdir -p {target}"
        options = [PROPAGATION[mount.get("mountPropagation", "None")], "ro" if mount.get("readOnly") else "rw"]
        return f"{create}; mount --rbind -o {','.join(options)} {source} {target}"
