"""Pod commands, status checks and set-up steps that the node tests share."""

import asyncio
import os
from pathlib import Path

import pytest
from tests.waiting import until

from moorage.core.meta import JsonObject
from moorage.kube.resources import PODS

from .conftest import Machine, is_ready, pod

FOREVER = ("/bin/sh", "-c", "trap 'exit 0' TERM; echo up; while :; do sleep 600 & wait; done")
"""Runs until SIGTERM, which it handles immediately. Python as PID 1 would miss a signal during its startup."""


def container_status(found: JsonObject, index: int = 0) -> JsonObject:
    statuses = (found.get("status") or {}).get("containerStatuses") or [{}]
    return statuses[index]


def container_id(found: dict[str, object]) -> str:
    return str(found["status"]["containerStatuses"][0]["containerID"])  # type: ignore[index]


async def left_running(machine: Machine) -> Path:
    """Start a pod, stop the node without stopping the pod, and return the container's run directory."""
    await machine.stop()
    await machine.start(leave_pods=True)
    await machine.client.create(PODS, pod("left", *FOREVER))
    await machine.until(PODS, "left", is_ready)
    await until(lambda: asyncio.to_thread(lambda: machine.log("left") == ["up"]))
    await machine.stop()
    [run] = machine.data.glob("node/pods/*/containers/main/0")
    return run


as_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can run pods under other users")
KERNEL_ACCESS_SCRIPT = (
    "import errno, json, os, resource\n"
    "def tried(path, flags):\n"
    "    try: os.close(os.open(path, flags)); return 'opened'\n"
    "    except OSError as error: return errno.errorcode[error.errno]\n"
    "def content(path):\n"
    "    try: return len(open(path, 'rb').read(64))\n"
    "    except OSError: return 0\n"
    "settings = ['/proc/sys/kernel/core_pattern', '/proc/sys/kernel/modprobe', '/proc/sys/vm/swappiness', '/proc/sysrq-trigger']\n"
    "secrets = ['/proc/keys', '/proc/key-users', '/proc/kcore', '/proc/timer_list', '/proc/kmsg', '/proc/vmallocinfo']\n"
    "print(json.dumps({\n"
    "    'written': {path: tried(path, os.O_WRONLY) for path in settings},\n"
    "    'readonly': [bool(os.statvfs(path).f_flag & os.ST_RDONLY) for path in ('/proc/sys', '/proc/irq', '/proc/bus', '/proc/fs')],\n"
    "    'read': sum(content(path) for path in secrets),\n"
    "    'acpi': os.listdir('/proc/acpi') if os.path.exists('/proc/acpi') else [],\n"
    "    'processes': resource.getrlimit(resource.RLIMIT_NPROC)[0],\n"
    "    'stdout': tried('/dev/stdout', os.O_WRONLY), 'uid': os.getuid()}))\n"
)


def rolled_out(found: JsonObject) -> bool:
    """Whether `kubectl rollout status` would report success."""
    status, desired = found.get("status") or {}, found["spec"]["replicas"]
    observed = status.get("observedGeneration", 0) >= found["metadata"]["generation"]
    counts = [status.get(name, 0) for name in ("updatedReplicas", "replicas", "availableReplicas")]
    return observed and counts == [desired] * 3


def has_condition(type_: str) -> object:
    return lambda item: any(
        found["type"] == type_ and found["status"] == "True"
        for found in (item.get("status") or {}).get("conditions") or ()
    )
