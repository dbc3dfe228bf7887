"""`moorage run` on a real kube-apiserver, with only the RBAC rules of `moorage crds`."""

import base64
import json
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.real.kubectl import Kubectl, programs
from tests.real.kubernetes import Kubernetes, write_kubeconfig
from tests.real.ports import free_port
from tests.real.process import Command, Process


@dataclass
class Operator:
    """`moorage run` as a process that can be killed and started again."""

    command: Command
    process: Process | None = None

    def start(self) -> None:
        self.process = self.command.start()

    def restart(self) -> None:
        """Kill the process and start a new one, as after a node failure."""
        assert self.process is not None
        self.process.child.kill()
        self.process.child.wait()
        self.start()


def _install(api: Kubernetes, folder: Path) -> str:
    """Run `moorage crds | kubectl apply -f -`, and return a token for the operator's ServiceAccount."""
    kubectl = Kubectl(api.kubeconfig, folder, "moorage-system", programs()[-1])
    crds = [sys.executable, "-m", "moorage.cli", "crds"]
    kubectl("apply", "-f", "-", given=subprocess.run(crds, check=True, capture_output=True, text=True).stdout)
    kubectl("wait", "--for=condition=Established", "crd", "--all", "--timeout=60s")
    for configuration in ("validatingwebhookconfiguration", "mutatingwebhookconfiguration"):
        kubectl("delete", configuration, "--all")  # no webhooks are served here
    return kubectl("create", "token", "moorage", "--duration=1h").strip()


@contextmanager
def operator(api: Kubernetes, folder: Path, *arguments: str) -> Iterator[Operator]:
    """One replica, without webhooks. `arguments` go to `moorage run`."""
    token = _install(api, folder)
    assert json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))["sub"].endswith(":moorage-system:moorage")
    kubeconfig = write_kubeconfig(folder / "run.kubeconfig", api.url, token)
    argv = [
        sys.executable,
        "-m",
        "moorage.cli",
        "run",
        "--no-webhooks",
        "--no-leader-elect",
        "--kubeconfig",
        str(kubeconfig),
    ]
    binds = ["--metrics-bind", f"127.0.0.1:{free_port()}", "--health-bind", f"127.0.0.1:{free_port()}"]
    started = Operator(Command("run", [*argv, *binds, *arguments], folder))
    started.start()
    try:
        yield started
    finally:
        if started.process is not None:
            started.process.stop()
