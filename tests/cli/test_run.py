"""`moorage run` as a process."""

import json
import socket
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow


def test_signal_stops_the_process_while_the_api_server_hangs(tmp_path: Path) -> None:
    """The server accepts the connection and never responds."""
    with socket.create_server(("127.0.0.1", 0)) as silent:
        config = {
            "clusters": [{"name": "c", "cluster": {"server": f"http://127.0.0.1:{silent.getsockname()[1]}"}}],
            "users": [{"name": "c", "user": {}}],
            "contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}],
            "current-context": "c",
        }
        (tmp_path / "kubeconfig").write_text(json.dumps(config))
        argv = [sys.executable, "-m", "moorage.cli", "run", f"--kubeconfig={tmp_path}/kubeconfig"]
        argv += [f"--{name}-bind=127.0.0.1:0" for name in ("metrics", "health", "webhook")]
        with subprocess.Popen([*argv, "--webhook-url=https://localhost:9443"]) as process:
            try:
                with silent.accept()[0]:
                    process.terminate()
                    assert process.wait(30) == 0
            finally:
                process.kill()
