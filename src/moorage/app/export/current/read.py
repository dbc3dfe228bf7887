"""Build a `Deployment` from the paths of `--current`."""

import os
import re
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from moorage.core.errors import InputError
from moorage.keystone.service.config.conf import DEFAULT_METHODS

from . import ansible, files, inventory, kolla, kubernetes, oidc_metadata
from .deployment import Deployment
from .values import Value


class _Tool(NamedTuple):
    add: Callable[[Deployment, Sequence[Value]], None]
    yaml_patterns: tuple[str, ...]
    """The YAML files to read in a folder."""
    expected: str
    is_ansible: bool = False


def _add_plain(deployment: Deployment, documents: Sequence[Value]) -> None:
    for document in kubernetes.without_file_holders(deployment, documents):
        fix = "Give --current the rendered files of a Keystone host, or name a tool with the --layout of an export"
        raise InputError(document.file, "is YAML, but not a Secret or ConfigMap", fix)
    if main := deployment.file("keystone.conf"):
        deployment.add_default("auth", "methods", ",".join(DEFAULT_METHODS), main.label)


_ANY_YAML: Final = ("*.yaml", "*.yml", "*.json")
_TOOLS: Final = {
    "plain": _Tool(_add_plain, (), "the configuration of Keystone, Apache, Cinder or Ceph"),
    "kolla-ansible": _Tool(
        ansible.add_kolla, ("globals.yml", "globals.d/*.y*ml", "globals.d/*.json"), "/etc/kolla", is_ansible=True
    ),
    "openstack-ansible": _Tool(
        ansible.add_openstack_ansible,
        ("user_*.yml", "openstack_user_config.yml", "conf.d/*.yml"),
        "/etc/openstack_deploy",
        is_ansible=True,
    ),
    "openstack-helm": _Tool(kubernetes.add_helm, _ANY_YAML, "the releases' values"),
    "rhoso": _Tool(kubernetes.add_rhoso, _ANY_YAML, "the OpenStackControlPlane's manifest"),
}


def read_deployment(paths: Sequence[Path], layout: str = "plain", out: Path | None = None) -> Deployment:
    """Read the files and folders, except the export's own folder `out`, or raise InputError."""
    deployment = Deployment()
    if not paths:
        return deployment

    name = deployment.tool = _tool_name(paths, layout)
    tool = _TOOLS[name]
    found = [file for given in paths for file in _files_in(given, tool, out)]
    main = next((path for path in found if path.name == "globals.yml"), None)
    if name == "kolla-ansible" and main:
        found = _read_kolla(deployment, main.parent, found, strict=layout == name)

    documents: list[Value] = []
    metadata = []
    for path in found:
        written = files.read(path)
        source = kolla.rendered(deployment.kolla, written) if deployment.kolla else written
        if path.suffix in files.METADATA_SUFFIXES or oidc_metadata.is_metadata(path):
            metadata.append(source)
            continue

        deployment.sources.append(written)
        if not files.is_conf(path.name) and (layout != "plain" or any(map(path.match, _ANY_YAML))):
            documents += files.yaml_documents(deployment, written, ansible=tool.is_ansible)
        else:
            files.add_conf(deployment, source, named=path in paths)

    documents.sort(key=lambda document: inventory.precedence(Path(document.file)))
    tool.add(deployment, documents)
    oidc_metadata.add(deployment, metadata or oidc_metadata.in_configured_folders(deployment))
    return deployment


def read_any_tool(paths: Sequence[Path]) -> Deployment:
    """Read a deployment whose tool is not named.

    Unlike `read_deployment` alone, this also recognizes OpenStack-Ansible's variables, and a file of Helm values.
    """
    for path in paths:
        if path.match("user_*.yml") or os.path.exists(path / "user_variables.yml"):
            return read_deployment(paths, "openstack-ansible")
        if path.match("*.y*ml") and os.path.isfile(path) and re.search(r"(?m)^conf:", files.read(path).text):
            return read_deployment(paths, "openstack-helm")
    return read_deployment(paths)


def _tool_name(paths: Sequence[Path], layout: str) -> str:
    has_globals = any(os.path.lexists(path / "globals.yml") for path in paths)
    return "kolla-ansible" if layout == "kolla-native" or (layout == "plain" and has_globals) else layout


def _read_kolla(deployment: Deployment, folder: Path, found: list[Path], *, strict: bool) -> list[Path]:
    """Read the variables first, because the other files refer to them. Return those files."""
    variables = [path for path in found if _is_yaml(path) and not files.is_conf(path.name)]
    kolla.read_variables(deployment, folder, variables, strict=strict)
    others = [path for path in found if path not in variables]

    custom = deployment.variable("node_custom_config").text()
    if os.path.isdir(custom) and os.path.realpath(custom) != os.path.realpath(folder / "config"):
        return [
            *files.find(Path(custom), (), None),
            *(path for path in others if folder / "config" not in path.parents),
        ]
    return others


def _is_yaml(path: Path) -> bool:
    return any(map(path.match, _ANY_YAML)) or inventory.is_variables(path)


def _files_in(path: Path, tool: _Tool, out: Path | None) -> list[Path]:
    if not os.path.isdir(path):
        return [path]
    if found := list(files.find(path, tool.yaml_patterns, out, ansible=tool.is_ansible)):
        return found
    raise InputError(str(path), "contains no configuration for this --layout", f"Give --current {tool.expected}")
