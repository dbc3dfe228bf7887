"""Import a cloud as the owner's files and one file for each team."""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from openstack.config.cloud_region import CloudRegion

from moorage.app.export.current.read import read_deployment
from moorage.app.keystone.audit_files import default_directory, domain_sources, keystone_conf
from moorage.app.keystone.audit_manifests import build_manifests
from moorage.app.keystone.import_projects.files import build_files
from moorage.app.keystone.import_projects.folder import read_folder
from moorage.app.keystone.import_projects.read import read_projects
from moorage.app.keystone.import_sources import domain_configs
from moorage.core.digest import json_digest
from moorage.core.errors import ExternalError
from moorage.core.meta import JsonObject, Key
from moorage.core.unfilled import unfilled
from moorage.keystone.access.api import Api
from moorage.keystone.audit.collect import collect
from moorage.keystone.types.backend import ADOPT, ADOPT_CONFIG
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.external import KIND as EXTERNAL
from moorage.runtime.manifests.files import Manifest, parsed

_MAIN_LIMITS: Final = ("cores", "instances", "ram", "gigabytes", "volumes", "floatingip")
"""Every class has these, so that the owner sees what to edit, and a reader's plan can check them."""
_DEFAULT_CLASS: Final = "standard"
_PUBLIC_KEYS: Final = frozenset({"ca.crt", "idp-metadata.xml"})


@dataclass
class Imported:
    """The documents of each file, by its name. `secrets` must not be committed."""

    owners: dict[str, list[JsonObject]] = field(default_factory=dict)
    teams: dict[str, JsonObject] = field(default_factory=dict)
    secrets: list[JsonObject] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)


def import_cloud(region: CloudRegion, key: Key, current: Sequence[Path], out: Path) -> Imported:
    """Raises ExternalError unless everything was read, because a class from a partial import would lower limits."""
    api = Api(region)
    deployment = read_deployment(current)
    conf = keystone_conf(deployment)
    configs = domain_configs([*domain_sources(deployment)]) | default_directory(conf)

    snapshot = collect(api, lambda _line: None, "reachable", configs, conf, "")
    snapshot.apache = deployment.oidc_config.directives

    # The second pass leaves out of the backends the roles that the teams' files declare.
    backends = _parsed(build_manifests(api, snapshot, key, deployment).files)
    folder = read_folder(backends, key.name, True, key.namespace)
    found = asyncio.run(read_projects(region, folder, (), _MAIN_LIMITS))
    if found.unread:
        raise ExternalError("nothing was written", found.unread[0], "Use an administrator's token for a project")

    files, notes = build_files(found, folder, out)
    teams = {name.removeprefix("project-"): obj for name, obj in files.items()}
    written = build_manifests(
        api, snapshot, key, deployment, None, [Manifest(name, 1, obj) for name, obj in teams.items()]
    )

    imported = Imported(teams=teams, notes=[*written.omissions, *(note.removeprefix("project-") for note in notes)])
    documents = _parsed(written.files)
    (keystone,) = (item.object for item in documents if item.kind == EXTERNAL.kind)
    keystone["spec"]["projects"] = {"quotaClasses": _classes(teams, found.defaults)}

    (reference,) = (value for value in keystone["spec"]["adminCredential"].values() if isinstance(value, dict))
    for item in documents:
        _add(imported, item, reference["name"])
    return imported


def _parsed(files: dict[str, str]) -> list[Manifest]:
    return [item for name, text in files.items() for item in parsed(text, name)]


def _add(imported: Imported, item: Manifest, admin: str) -> None:
    obj = item.object
    if item.kind == BACKEND.kind:
        obj["metadata"].setdefault("annotations", {})[ADOPT_CONFIG if obj["spec"]["type"] == "LDAP" else ADOPT] = "true"

    keys = obj.get("stringData", {}).keys() | obj.get("data", {}).keys()
    if item.kind != "Secret" or (keys <= _PUBLIC_KEYS and not any(unfilled(obj))):
        imported.owners.setdefault(item.file.replace(".secrets.", "."), []).append(obj)
    elif item.key.name != admin:  # only an operator needs the administrator's password
        imported.secrets.append(obj)


def _classes(teams: dict[str, JsonObject], defaults: dict[str, dict[str, int]]) -> JsonObject:
    """Move each team's limits and volume types into a class, which the teams with the same ones share."""
    standard = {"quotas": quotas} if (quotas := {service: keys for service, keys in defaults.items() if keys}) else {}
    classes: JsonObject = {_DEFAULT_CLASS: {"default": True, **standard}}
    names: dict[str, str] = {}

    for obj in teams.values():
        spec = obj["spec"]
        allowance = {name: spec.pop(name) for name in ("quotas", "volumeTypes") if name in spec}
        if allowance == standard:
            continue

        team = obj["metadata"]["name"]
        name = spec["quotaClass"] = names.setdefault(json_digest(allowance), f"like-{team}")
        classes.setdefault(name, {"allowedProjects": [], **allowance})["allowedProjects"].append(team)
    return classes
