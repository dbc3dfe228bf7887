"""One replica of `moorage run`, as a process that the firewall knows by its group ID."""

import http.client
import os
import re
import signal
import subprocess
import sys
from contextlib import closing
from pathlib import Path

from tests.compatibility.releases import COMMITS
from tests.real.kubernetes import write_kubeconfig
from tests.real.ports import free_port
from tests.real.process import Command

ROOT = Path(__file__).parents[3]
_IDLE_MILLISECONDS = 5000
"""A connection that renews the Lease sends something every two seconds."""
_OWN_FRAME = re.compile(r'File \\?"[^"]*/moorage/')
"""A line of a traceback, as text or in JSON. uvloop logs tracebacks of its own when a TLS handshake is cancelled."""


def source_of(release, folder):
    """Return the directory from which to import a release, or the checkout's if `release` is empty."""
    if not release:
        return ROOT / "src"

    archive = subprocess.check_output(["git", "archive", COMMITS[release], "src", "packages"], cwd=ROOT)
    folder.mkdir()
    subprocess.run(["tar", "-x"], input=archive, cwd=folder, check=True)
    return folder / "src"


class Replica:
    def __init__(self, name, host, servers, namespace, source, folder):
        self.name = name
        self.host = host
        self._api_port = servers.api_port
        self._port = free_port()
        self._process = None

        kubeconfig = write_kubeconfig(folder / f"{name}.kubeconfig", servers.cluster.url, servers.operator_token)
        address = f"127.0.0.1:{self._port}"
        argv = [
            "setsid",  # Linux shares the CPU equally among sessions, so other busy processes cannot starve the replica
            *("setpriv", "--regid", str(host), "--clear-groups", "--pdeathsig", "KILL"),
            *(sys.executable, "-m", "moorage.cli", "run"),
            *("--systems", "keystone", "--systems", "pocketid", "--namespace", namespace, "--no-webhooks"),
            *("--kubeconfig", str(kubeconfig), "--allow-private-networks", "127.0.0.0/8"),
            *("--metrics-bind", address, "--health-bind", address),
        ]
        self._command = Command(
            name, argv, folder, os.environ | {"POD_NAMESPACE": namespace, "PYTHONPATH": str(source)}
        )

    def start(self):
        """Start it unless it is running, and wait until its caches are filled."""
        if self._process is None:
            self._process = self._command.start()
            self._process.wait_until(lambda: self._page("/readyz").endswith("\nready\n"), limit=180)

    def stop(self):
        process, self._process = self._process, None
        process.stop()

    def kill(self):
        process, self._process = self._process, None
        if process is not None:
            process.child.kill()
            process.child.wait()

    def freeze(self):
        self._process.send_signal(signal.SIGSTOP)

    def thaw(self):
        self._process.send_signal(signal.SIGCONT)

    def leads(self):
        return 'leader_election_master_status{name="moorage"} 1' in self._page("/metrics")

    def idle_api_connections(self):
        """Return the source ports of its watches, and of any other unused connection to the API server."""
        argv = ["ss", "--tcp", "--numeric", "--processes", "--info", "--oneline", "dport", f"{self._api_port}"]
        lines = subprocess.check_output(argv, text=True).splitlines()

        pattern = re.compile(rf"127\.0\.0\.1:(\d+) .*pid={self._process.pid},.* lastsnd:(\d+)")
        matches = filter(None, map(pattern.search, lines))
        return [int(match[1]) for match in matches if int(match[2]) > _IDLE_MILLISECONDS]

    def crashes(self):
        """Describe an exit that the history did not cause, and any unhandled exception in Moorage's code."""
        if self._process is not None and self._process.child.poll() is not None:
            yield f"{self.name} exited with {self._process.child.returncode}"

        log = self._command.folder / f"{self.name}.log"
        if log.exists() and _OWN_FRAME.search(log.read_text()):
            yield f"{log} has a traceback"

    def _page(self, path):
        with closing(http.client.HTTPConnection("127.0.0.1", self._port, timeout=30)) as connection:
            try:
                connection.request("GET", path)
                return connection.getresponse().read().decode()
            except OSError:
                return ""
