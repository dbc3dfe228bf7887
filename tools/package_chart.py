"""Package the Helm chart (`make dist`). With a registry, its default image is the one that `make images` pushes."""

import argparse
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

CHART = Path(__file__).resolve().parent.parent / "deploy"
_REGISTRY = re.compile(r"[a-z0-9][a-z0-9.-]*(:[0-9]+)?(/[a-z0-9]+([._-]+[a-z0-9]+)*)*")
_REPOSITORY = "\n  repository: moorage\n"


def set_registry(values: Path, registry: str) -> None:
    """Edit the text, so that `helm show values` keeps the comments."""
    text = values.read_text()
    if text.count(_REPOSITORY) != 1:
        sys.exit(f"error: deploy/values.yaml must have the line `{_REPOSITORY.strip()}` once")

    values.write_text(text.replace(_REPOSITORY, f"\n  repository: {registry}/moorage\n"))


def main() -> int:
    parser = argparse.ArgumentParser(description="Package Moorage's Helm chart.")
    parser.add_argument("destination", help="the directory to write to")
    parser.add_argument("--registry", default="", help="prefix of the image's name; default: none")
    options = parser.parse_args()

    registry = options.registry.rstrip("/")
    if registry and not _REGISTRY.fullmatch(registry):
        parser.error("REGISTRY: must be HOST/PATH in lowercase, without a scheme or tag, like images.example.com/team")

    with tempfile.TemporaryDirectory() as scratch:
        chart = shutil.copytree(CHART, Path(scratch, "moorage"))
        if registry:
            set_registry(chart / "values.yaml", registry)

        command = ["helm", "package", str(chart), "--destination", options.destination]
        return subprocess.run(command, stdout=subprocess.DEVNULL, check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
