"""Download Keycloak with Maven and build it for the federation tests and the demo.

The ready-to-start distribution is cached in `~/.cache/moorage/keycloak-<version>`, where tests/real/keycloak.py looks
for it. A failed build leaves nothing behind.

Usage: `python3 tools/testbeds/keycloak.py`. Exits with 1 and a message on failure.
"""

from __future__ import annotations

import shutil
import sys
import tempfile
import time
import zipfile
from pathlib import Path

from maven import CACHE, BuildError, fetch, run

VERSION = "26.7.3"
ARTIFACT = f"org.keycloak:keycloak-quarkus-dist:{VERSION}:zip"
SHA256 = "27a6535553c3cdcd083872ba40629efafb3475e3b758e0c6f691395561dd0f1f"
HOME = CACHE / f"keycloak-{VERSION}"


def build() -> None:
    """Download and build Keycloak in a temporary folder, then move it into place. Raises BuildError."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=CACHE, prefix=".keycloak-") as name:
        folder = Path(name)
        with zipfile.ZipFile(fetch(ARTIFACT, SHA256, folder / "fetched")) as archive:
            archive.extractall(folder)
        distribution = folder / f"keycloak-{VERSION}"
        program = distribution / "bin" / "kc.sh"
        program.chmod(0o755)
        run([str(program), "build", "--db=dev-file", "--health-enabled=true"], "kc.sh build")
        shutil.rmtree(HOME, ignore_errors=True)
        distribution.rename(HOME)


def main() -> int:
    """Build Keycloak unless it is cached, and return the exit status."""
    label = f"keycloak {VERSION}"
    if HOME.exists():
        print(f"{label}: present")
        return 0
    if missing := [name for name in ("mvn", "java") if not shutil.which(name)]:
        package = {"mvn": "maven", "java": "default-jre-headless"}
        packages = " ".join(package[name] for name in missing)
        print(f"{label}: {', '.join(missing)} not on PATH. Run `tools/debian-packages {packages}`", file=sys.stderr)
        return 1
    print(f"{label}: fetching and building, this takes a minute", flush=True)
    started = time.monotonic()
    try:
        build()
    except BuildError as error:
        print(f"{label}: {error}", file=sys.stderr)
        return 1
    print(f"{label}: built in {time.monotonic() - started:.0f} s", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
