"""Find the delegation service's configuration files among the paths of `lint --upgrade`, and list their lines."""

from collections.abc import Iterator, Sequence
from pathlib import Path

from moorage.delegation.changed_defaults import of_config
from moorage.delegation.config_file import CONFIG_NAME, read_sections
from moorage.runtime.manifests.folders import files_in
from moorage.runtime.manifests.offline import Finding


def split_paths(paths: Sequence[str]) -> tuple[list[str], list[Path]]:
    """Return the paths to read manifests from, and the configuration files. A folder can hold both."""
    manifest_paths = []
    configs: list[Path] = []

    for name in paths:
        path = Path(name)
        found = _configs_in(path)
        configs += found
        if not found or (path.is_dir() and files_in(path, [])):
            manifest_paths.append(name)

    return manifest_paths, list(dict.fromkeys(configs))


def _configs_in(path: Path) -> list[Path]:
    if not path.is_dir():
        return [path] if path.suffix == ".conf" else []

    found = sorted(path.rglob(CONFIG_NAME))
    return [file for file in found if not any(part.startswith(".") for part in file.relative_to(path).parts)]


def upgrade_findings(config: Path) -> Iterator[Finding]:
    for changed in of_config(read_sections(config)):
        yield Finding(str(config), 1, "", "", "", "warning", changed.path, "Upgrade", str(changed))
