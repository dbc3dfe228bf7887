"""Run mypy and part of the test suite on the supported Python versions that this machine lacks.

CPython builds come from Maven Central, and the newest from conda-forge. `~/.cache/moorage/python-<version>` holds the
interpreter, a virtual environment keyed by `locks/dev.txt` and a mypy cache shared between checkouts. A failed build
leaves nothing behind.

Usage: `python3 tools/testbeds/pythons.py [PYTEST ARGUMENT...]` (default: `SELECTION`). Exits with 1 if a check fails or an
interpreter cannot be installed.
"""

from __future__ import annotations

import hashlib
import os
import shutil
import subprocess
import sys
import tempfile
import time
import zipfile
from dataclasses import dataclass
from pathlib import Path

from maven import CACHE, BuildError, fetch, run

import conformance

ROOT = Path(__file__).resolve().parents[2]
LOCK = ROOT / "locks" / "dev.txt"
UV = ROOT / ".tools" / "bin" / "uv"
PATH_IN_JAR = Path("org", "bytedeco", "cpython", "linux-x86_64")
AREAS = ("core", "kube", "apiserver/test_store.py", "apiserver/test_watch.py", "cli/test_online.py", "cli/test_up.py")
LINUX_CALLS = ("cli/test_detach.py", "node/test_linux_calls.py", "delegation/spiffe/test_tls.py")
TLS = (
    "http/test_tls_policy.py",
    "keystone/backend/clients/test_probe.py",
    "keystone/backend/clients/test_probe_errors.py",
)
SELECTION = tuple(f"tests/{name}" for name in (*AREAS, *LINUX_CALLS, *TLS))
MARKERS = "not conformance and not acceptance"
CHECKOUT = "moorage-checkout.pth"
"""Points to the sources of the most recently tested checkout, so that subprocesses of tests find them too."""


@dataclass(frozen=True)
class Python:
    """One interpreter. The artifact's version starts with the Python version, and only Maven's have a digest."""

    artifact: str
    sha256: str = ""

    @property
    def version(self) -> str:
        """Such as `3.12.1`."""
        return self.artifact.partition("-")[0]

    @property
    def minor(self) -> str:
        """Such as `3.12`."""
        return self.version.rpartition(".")[0]

    @property
    def home(self) -> Path:
        """The interpreter's directory."""
        return CACHE / f"python-{self.version}"

    @property
    def program(self) -> Path:
        """The interpreter."""
        return self.home / "bin" / f"python{self.minor}"

    @property
    def venv(self) -> Path:
        """The virtual environment for the current lock file."""
        return self.home / f"venv-{hashlib.sha256(LOCK.read_bytes()).hexdigest()[:12]}"


PYTHONS = (
    Python("3.12.1-1.5.10", "a135fcf4dc01adebf7ea439252276fc3196db80f7e0dd3da0b61f1ec489b68bd"),
    Python("3.13.5-1.5.12", "50ad91aa0baa57f0235bb666b87d8bf2a44e215d28c250de1030502906af143b"),
    Python(conformance.SERVERS["python"].version),
)


def build(python: Python) -> None:
    """Download and unpack an interpreter so that its extension modules find its bundled library. Raises BuildError."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=CACHE, prefix=".python-") as name:
        folder = Path(name)
        artifact = f"org.bytedeco:cpython:{python.artifact}:jar:linux-x86_64"
        with zipfile.ZipFile(fetch(artifact, python.sha256, folder / "fetched")) as archive:
            archive.extractall(folder)
        unpacked = folder / PATH_IN_JAR
        for program in (unpacked / "bin").iterdir():
            program.chmod(0o755)
        for library in unpacked.glob("libffi.so.*"):
            library.rename(unpacked / "lib" / f"python{python.minor}" / "lib-dynload" / library.name)
        unpacked.rename(python.home)


def create_venv(python: Python) -> None:
    """Create the virtual environment from the lock file, verifying digests, and delete older ones. Raises BuildError."""
    for old in python.home.glob("venv-*"):
        shutil.rmtree(old)
    partial = python.home / f"partial-{os.getpid()}"
    try:
        run([str(UV), "venv", "-q", "--python", str(python.program), "--relocatable", str(partial)], "uv venv")
        options = ["--python", str(partial), "--compile-bytecode"]
        run([str(UV), "pip", "sync", "-q", *options, "--require-hashes", str(LOCK)], "uv pip sync")
        partial.rename(python.venv)
    finally:
        shutil.rmtree(partial, ignore_errors=True)


def check(python: Python, arguments: list[str]) -> bool:
    """Run mypy and the tests, and return whether both passed."""
    interpreter = str(python.venv / "bin" / "python")
    (python.venv / "lib" / f"python{python.minor}" / "site-packages" / CHECKOUT).write_text(
        f"{ROOT / 'src'}\n{ROOT / 'packages/moorage-auth/src'}\n"
    )
    tests = arguments or ["-n", os.environ.get("JOBS", "2"), "--dist", "loadfile", "-m", MARKERS, *SELECTION]
    types = ["mypy", "--no-error-summary", "--python-version", python.minor, "--cache-dir", str(python.home / "types")]
    commands = (types, ["pytest", *tests])
    return all(
        subprocess.run([interpreter, "-m", *command], cwd=ROOT, check=False).returncode == 0 for command in commands
    )


def main(arguments: list[str]) -> int:
    """Check each Python version and return the exit status."""
    failed = 0
    for python in PYTHONS:
        label = f"python {python.version}"
        try:
            if not python.sha256:
                if conformance.main(["python"]):
                    return 1
            elif not python.home.exists():
                print(f"{label}: fetching", flush=True)
                build(python)
            if not python.venv.exists():
                print(f"{label}: installing from {LOCK.relative_to(ROOT)}", flush=True)
                create_venv(python)
        except BuildError as error:
            print(f"{label}: {error}", file=sys.stderr)
            return 1
        started = time.monotonic()
        passed = check(python, arguments)
        print(f"{label}: {'passed' if passed else 'FAILED'} in {time.monotonic() - started:.0f} s", flush=True)
        failed += not passed
    return int(bool(failed))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
