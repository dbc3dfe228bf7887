"""The real `openstack` command on the host, configured for `moorage up` as docs/guides/cinder.md describes."""

import json
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.cinder.audit.running import json_result
from tests.real.glance import OpenStackClient, environment
from tests.real.process import poll

CLOUD = "moorage"


@dataclass(frozen=True)
class VolumeClient:
    """`openstack` as the administrator of examples/cinder."""

    client: OpenStackClient

    @classmethod
    def configure(cls, folder: Path, kubeconfig: Path) -> VolumeClient:
        """Write `folder/clouds.yaml` with `moorage keystone credentials`."""
        folder.mkdir(parents=True, exist_ok=True)
        argv = [sys.executable, "-m", "moorage.cli", "keystone", "credentials", "--kubeconfig", kubeconfig]
        (folder / "clouds.yaml").write_bytes(subprocess.check_output([*argv, "--namespace", "openstack"]))
        return cls(OpenStackClient(environment() / "bin" / "openstack", folder))

    def __call__(self, *words: str) -> str:
        """Run `openstack WORDS` and return its output. Raises RuntimeError if it fails."""
        result = self.client.run(*words, OS_CLOUD=CLOUD)
        if result.returncode:
            raise RuntimeError(f"openstack {' '.join(words)} exited with {result.returncode}\n{result.stderr[-3000:]}")
        return result.stdout

    def json(self, *words: str) -> Any:
        return json.loads(self(*words, "--format", "json"))

    def moorage(self, *words: str, cloud: str = CLOUD) -> tuple[int, Any]:
        """Run `moorage cinder WORDS` with the same clouds.yaml. Returns its exit status and its JSON output."""
        return json_result(self.client.folder, {"OS_CLOUD": cloud}, *words)

    def wait(self, *words: str, status: str = "available", limit: float = 120) -> dict[str, Any]:
        """Repeat a command such as `volume show NAME` until it reports `status`. An error status fails at once."""
        shown: dict[str, Any] = {}

        def reached() -> bool:
            try:
                shown.update(self.json(*words))
            except RuntimeError as error:
                if "More than one" in str(error):  # during a move, the copy has the same name
                    return False
                raise
            if shown["status"] != status and shown["status"].startswith("error"):
                raise RuntimeError(f"openstack {' '.join(words)}: {shown}")
            return shown["status"] == status

        poll(reached, what=f"openstack {' '.join(words)} reports {status}", limit=limit)
        return shown
