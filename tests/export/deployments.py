"""Write a deployment's current configuration, and install an export in it as the instructions say."""

from pathlib import Path
from typing import Any

import yaml
from tests.export.manifests import Exported, export

from moorage.core.meta import JsonObject


def write(folder: Path, files: dict[str, Any]) -> None:
    """Anything but text and bytes becomes YAML."""
    for name, content in files.items():
        data = content if isinstance(content, str | bytes) else yaml.safe_dump(content)
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data.encode() if isinstance(data, str) else data)


def export_into(
    folder: Path, documents: list[JsonObject], layout: str, current: dict[str, Any], *arguments: str
) -> Exported:
    write(folder / "current", current)
    return export(folder, documents, layout, "--current", "current", *arguments)


def merge(own: Any, added: Any) -> Any:
    """Merge mappings, and append to lists."""
    if isinstance(own, dict) and isinstance(added, dict):
        return own | {key: merge(own.get(key), value) for key, value in added.items()}
    return own + added if isinstance(own, list) and isinstance(added, list) else added


def install_in_kolla(result: Exported, config: Path) -> None:
    for path, content in result.files.items():
        name = path.removeprefix("secrets/")
        if name.startswith("config/"):
            write(config, {name: content})
        elif name.endswith("-globals.yml"):
            own = yaml.safe_load((config / "globals.yml").read_text())
            write(config, {"globals.yml": merge(own, result.yaml(path))})
