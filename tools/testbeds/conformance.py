"""Install the servers for the tests: from conda-forge if it has them, otherwise from the Go modules pinned in `tools/go`.

Each is installed only in `~/.cache/moorage/<name>-<version>/bin`, where tests/real looks for it. An existing
installation is kept, and a failed one leaves nothing behind.

Usage: `python3 tools/testbeds/conformance.py [NAME...]` (default: those that CI needs). Exits with 1 and a message on failure.
"""

from __future__ import annotations

import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

GO_MODULES = Path(__file__).resolve().parents[1] / "go"
CACHE = Path(os.environ.get("MOORAGE_CACHE", Path.home() / ".cache" / "moorage"))
UNOPTIMIZED = "-N -l"
"""Compiler flags that shorten the build, for programs that no benchmark measures."""


@dataclass(frozen=True)
class CondaPackages:
    name: str
    version: str
    packages: tuple[str, ...]
    tool = "micromamba"
    hint = "See https://mamba.readthedocs.io"

    @property
    def home(self) -> Path:
        return CACHE / f"{self.name}-{self.version}"

    def is_installed(self) -> bool:
        return (self.home / ".ready").exists()

    def install(self) -> None:
        # An environment contains its own path, so it cannot be built elsewhere and moved into place.
        shutil.rmtree(self.home, ignore_errors=True)
        command = ["micromamba", "create", "--quiet", "--yes", "--prefix", str(self.home)]
        try:
            subprocess.run([*command, "--override-channels", "--channel", "conda-forge", *self.packages], check=True)
        except subprocess.CalledProcessError:
            shutil.rmtree(self.home, ignore_errors=True)
            raise
        (self.home / ".ready").touch()


@dataclass(frozen=True)
class GoModule:
    """`programs` maps each program's name to its package. `tools/go/<name>/go.mod` pins the version."""

    name: str
    version: str
    programs: dict[str, str]
    gcflags: str = ""
    ldflags: str = ""
    cgo: bool = False
    tool = "go"
    hint = "Install Go 1.27 or newer"

    @property
    def bin(self) -> Path:
        return CACHE / f"{self.name}-{self.version}" / "bin"

    def is_installed(self) -> bool:
        return all((self.bin / program).exists() for program in self.programs)

    def install(self) -> None:
        self._build_in(GO_MODULES / self.name)

    def _build_in(self, folder: Path) -> None:
        self.bin.mkdir(parents=True, exist_ok=True)
        flags = ["-gcflags", f"all=-dwarf=false {self.gcflags}", "-ldflags", f"-s -w {self.ldflags}"]
        # The compiler spends much of its time collecting garbage.
        environment = {"GOGC": "400", **os.environ, "CGO_ENABLED": str(int(self.cgo))}
        for program, package in self.programs.items():
            partial = self.bin / f".{program}.{os.getpid()}"
            try:
                command = ["go", "build", *flags, "-o", str(partial), package]
                subprocess.run(command, cwd=folder, env=environment, check=True)
                partial.rename(self.bin / program)
            finally:
                partial.unlink(missing_ok=True)


class Spire(GoModule):
    """SPIRE with only the plugins that the tests configure. The others need cloud SDKs, most of the code to compile."""

    module = "github.com/spiffe/spire"
    plugins = ("disk", "jointoken", "memory", "unix")

    def install(self) -> None:
        with tempfile.TemporaryDirectory() as scratch:
            folder = shutil.copytree(GO_MODULES / self.name, Path(scratch, "build"))
            source = shutil.copytree(_download(self.module, self.version, folder), Path(scratch, "source"))
            subprocess.run(["chmod", "-R", "u+w", source], check=True)  # Go keeps its downloads read-only

            for catalog in source.glob("pkg/*/catalog/*.go"):
                catalog.write_text(self._without_other_plugins(catalog.read_text()))

            subprocess.run(["go", "mod", "edit", f"-replace={self.module}={source}"], cwd=folder, check=True)
            self._build_in(folder)

    def _without_other_plugins(self, catalog: str) -> str:
        """A catalog has one line that imports a plugin, and one that lists it."""
        for name in re.findall(r"(?m)^\t\t(\w+)\.BuiltIn\(\),$", catalog):
            if name not in self.plugins:
                catalog = re.sub(rf'(?m)^\t({name} ".+"|".+/{name}")\n', "", catalog)
                catalog = catalog.replace(f"\t\t{name}.BuiltIn(),\n", "")
        return catalog


@dataclass(frozen=True)
class GoManifests:
    """The manifests in one folder of a Go module, as one file. Nothing is compiled."""

    name: str
    version: str
    module: str
    folder: str
    tool = GoModule.tool
    hint = GoModule.hint

    @property
    def file(self) -> Path:
        return CACHE / f"{self.name}-{self.version}.yaml"

    def is_installed(self) -> bool:
        return self.file.exists()

    def install(self) -> None:
        CACHE.mkdir(parents=True, exist_ok=True)
        folder = _download(self.module, self.version, CACHE) / self.folder
        self.file.write_text("\n---\n".join(file.read_text() for file in sorted(folder.glob("*.yaml"))))


def _download(module: str, version: str, folder: Path) -> Path:
    """Return the source of a Go module. If `folder` has a go.sum, Go checks the download against it."""
    release = f"{module}@v{version}"
    subprocess.run(["go", "mod", "download", release], cwd=folder, check=True)

    modules = subprocess.run(["go", "env", "GOMODCACHE"], check=True, stdout=subprocess.PIPE, text=True).stdout
    return Path(modules.strip(), release)


def _kubernetes(version: str) -> CondaPackages:
    """Kubernetes, with the DNS server and the Helm 4 that `make cluster` adds."""
    packages = (f"kubernetes-{part}={version}" for part in ("server", "node", "client"))
    return CondaPackages("kubernetes", version, (*packages, "coredns", "kubernetes-helm=4"))


def _reference(version: str) -> GoModule:
    """The Kubernetes version that the embedded API server follows. conda-forge does not have it."""
    major, minor, _ = version.split(".")
    stamps = {"gitVersion": f"v{version}", "gitMajor": major, "gitMinor": minor}
    flags = " ".join(f"-X k8s.io/component-base/version.{name}={value}" for name, value in stamps.items())
    programs = {name: f"k8s.io/kubernetes/cmd/{name}" for name in ("kube-apiserver", "kube-controller-manager")}
    return GoModule("kubernetes", version, programs, ldflags=flags)


def _own_programs(name: str, gcflags: str = "") -> GoModule:
    """The programs whose source is in `tools/go/<name>`. Their version is a digest, so that an edit rebuilds them."""
    folder = GO_MODULES / name
    mains = sorted(folder.rglob("main.go"))
    sources = b"".join(file.read_bytes() for file in (folder / "go.mod", *sorted(folder.rglob("*.go"))))

    programs = {main.parent.name: f"./{main.parent.relative_to(folder)}" for main in mains}
    return GoModule(name, hashlib.sha256(sources).hexdigest()[:12], programs, gcflags)


SPIRE = {name: f"github.com/spiffe/spire/cmd/{name}" for name in ("spire-server", "spire-agent")}
PROVIDER = "terraform-provider-openstack"
CLOUD_PROVIDER = {
    name: f"k8s.io/cloud-provider-openstack/cmd/{name}"
    for name in ("cinder-csi-plugin", "openstack-cloud-controller-manager")
}
SERVERS: dict[str, CondaPackages | GoModule | GoManifests] = {
    "etcd": GoModule("etcd", "3.5.21", {"etcd": "go.etcd.io/etcd/server/v3"}),
    "kubernetes": _kubernetes("1.34.3"),
    "helm": CondaPackages("helm", "3.19.0", ("kubernetes-helm=3.19.0",)),
    "actionlint": CondaPackages("actionlint", "1.7", ("actionlint=1.7",)),
    "rabbitmq": CondaPackages("rabbitmq", "4.2.5", ("rabbitmq-server=4.2.5",)),
    "python": CondaPackages("python", "3.14.8", ("python=3.14.8",)),
    # SPIRE's SQLite driver needs cgo.
    "spire": Spire("spire", "1.13.3", SPIRE, UNOPTIMIZED, cgo=True),
    "opa": CondaPackages("opa", "1.17.0", ("opa=1.17.0",)),
    "reference": _reference("1.36.3"),
    "hydra": GoModule("hydra", "2.3.0", {"hydra": "github.com/ory/hydra/v2"}),
    "cinder-csi": GoModule("cinder-csi", "1.36.0", CLOUD_PROVIDER, UNOPTIMIZED),
    "gophercloud": _own_programs("gophercloud-client"),
    "neighbours": _own_programs("neighbours", UNOPTIMIZED),
    "peer-operator": _own_programs("peer-operator"),
    "cert-manager-crds": GoManifests("cert-manager", "1.21.3", "github.com/cert-manager/cert-manager", "deploy/crds"),
    "flux": CondaPackages("flux", "2.8.8", ("flux=2.8.8",)),
    "flux-crds": GoManifests("flux", "1.9.6", "github.com/fluxcd/kustomize-controller", "config/crd/bases"),
    "opentofu": CondaPackages("opentofu", "1.11.5", ("opentofu=1.11.5",)),
    "gateway-api": GoManifests("gateway-api", "1.6.1", "sigs.k8s.io/gateway-api", "config/crd/standard"),
    "gitops": CondaPackages("gitops", "3.4.3", ("argocd-cli=3.4.3", "redis-server", "traefik=3.7")),
    # conda-forge has only release 1 of the provider.
    "tofu-provider": GoModule(PROVIDER, "3.4.0", {PROVIDER: f"github.com/{PROVIDER}/{PROVIDER}/v3"}),
}
ON_REQUEST = (
    "reference",
    "rabbitmq",
    "hydra",
    "gophercloud",
    "cinder-csi",
    "opentofu",
    "tofu-provider",
    "python",
    "gitops",
    "gateway-api",
    "neighbours",
    "peer-operator",
    "cert-manager-crds",
    "flux",
    "flux-crds",
)


def main(names: list[str]) -> int:
    if unknown := set(names) - set(SERVERS):
        print(f"unknown: {', '.join(sorted(unknown))}; known: {', '.join(SERVERS)}", file=sys.stderr)
        return 1
    for name in names or [name for name in SERVERS if name not in ON_REQUEST]:
        server = SERVERS[name]
        label = f"{server.name} {server.version}"
        if server.is_installed():
            print(f"{label}: present")
            continue
        if not shutil.which(server.tool):
            print(f"{label}: `{server.tool}` is not on PATH. {server.hint}", file=sys.stderr)
            return 1
        print(f"{label}: installing with {server.tool}, which can take minutes", flush=True)
        started = time.monotonic()
        try:
            server.install()
        except subprocess.CalledProcessError as error:
            print(f"{label}: {server.tool} exited with {error.returncode}; see its output above", file=sys.stderr)
            return 1
        print(f"{label}: installed in {time.monotonic() - started:.0f} s", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
