"""A Kustomization, as Flux's own library applies it and Flux's CLI compares it. No controller of Flux runs."""

import subprocess
from dataclasses import dataclass, replace
from pathlib import Path

import yaml
from tests.docs.commands import ROOT
from tests.real.etcd import built
from tests.real.kubectl import Kubectl, Printed
from tools.testbeds.conformance import SERVERS

from moorage.core.meta import JsonObject

_GUIDE = ROOT / "docs" / "guides" / "gitops.md"
_NAME = "openstack"
_NAMESPACE = "flux-system"


@dataclass(frozen=True)
class Kustomization:
    """The guide's Kustomization, whose repository is a folder."""

    kubectl: Kubectl
    folder: Path

    @classmethod
    def create(cls, kubectl: Kubectl, folder: Path) -> Kustomization:
        kubectl("apply", "--server-side", "-f", str(built(SERVERS["flux-crds"].file)))
        kubectl("wait", "--for=condition=Established", "crd", "--all", "--timeout=60s")

        created = cls(kubectl, folder)
        created._commit.parent.mkdir(parents=True)
        created._applied.touch()

        blocks = (block.partition("```")[0] for block in _GUIDE.read_text().split("```yaml\n"))
        manifest = next(block for block in blocks if "kind: Kustomization\n" in block)
        kubectl("create", "namespace", _NAMESPACE)
        replace(kubectl, namespace=_NAMESPACE)("apply", "-f", "-", given=manifest)
        return created

    @property
    def _commit(self) -> Path:
        return self.folder / _NAME / "all.yaml"

    @property
    def _applied(self) -> Path:
        return self.folder / "applied.yaml"

    def read(self) -> list[JsonObject]:
        return list(yaml.safe_load_all(self._commit.read_text()))

    def reconcile(self, documents: list[JsonObject], timeout: int = 900) -> Printed:
        """Commit the documents, and then apply, prune and wait until all are healthy."""
        self._commit.write_text(yaml.safe_dump_all(documents))

        program = built(SERVERS["neighbours"].bin / "flux-apply")
        printed = self._run(program, self.kubectl.kubeconfig, self._commit, self._applied, f"{timeout}s")

        self._applied.write_text(self._commit.read_text())
        return printed

    def diff(self) -> Printed:
        """Run `flux diff`, which exits with 0 only if nothing has drifted."""
        program = built(SERVERS["flux"].home / "bin" / "flux")
        options = ("--path", self._commit.parent, "--kubeconfig", self.kubectl.kubeconfig, "--progress-bar=false")
        return self._run(program, "diff", "kustomization", _NAME, *options)

    def _run(self, *argv: str | Path) -> Printed:
        done = subprocess.run(argv, env=self.kubectl.environment, capture_output=True, text=True, check=False)
        return Printed(done.returncode, done.stdout, done.stderr)
