"""Find the lines to write in manifests and delegation.conf before Moorage is upgraded. The changelog lists them."""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

from moorage.cinder import changed_defaults as cinder
from moorage.cinder.types.service import KIND as CINDER
from moorage.core.changed_defaults import ChangedDefault
from moorage.core.meta import JsonObject
from moorage.core.secret_data import as_stored, secret_data
from moorage.delegation import changed_defaults as delegation
from moorage.delegation.changed_defaults import of_config
from moorage.delegation.config_file import CONFIG_NAME, read_sections
from moorage.delegation.controller.types import KIND as DELEGATABLE_SERVICE
from moorage.keystone import changed_defaults as keystone
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.openstack.types import Database
from moorage.pocketid import changed_defaults as pocketid
from moorage.runtime.clusters.registration import lacks_namespaces
from moorage.runtime.manifests.folders import files_in
from moorage.runtime.manifests.offline import Finding

_PUBLIC_PASSWORD: Final = b"change-me-"  # the start of every password that the examples used to have


def upgrade_warnings(obj: JsonObject) -> Iterator[tuple[str, str]]:
    """Yield the path and message of each warning about an admitted resource or a Secret."""
    if obj["kind"] == "Secret":
        yield from _public_passwords(obj)
        yield from _open_registration(obj)
    else:
        yield from ((changed.path, str(changed)) for changed in _changed_defaults(obj))


def _changed_defaults(obj: JsonObject) -> Iterator[ChangedDefault]:
    if obj["kind"] == BACKEND.kind:
        yield from keystone.of_backend(BACKEND.parse({**obj, "status": {}}).spec)
    elif obj["kind"] == DELEGATABLE_SERVICE.kind:
        yield from delegation.of_service(DELEGATABLE_SERVICE.parse({**obj, "status": {}}).spec)
    elif obj["kind"] == "ConfigMap":
        yield from delegation.of_config_map(obj)
    elif obj["kind"] in ("Keystone", "Cinder"):
        yield from _of_database(Database.model_validate(obj["spec"]["database"]))
    elif obj["kind"].startswith("PocketID"):
        yield from pocketid.of_resource(obj)

    if obj["kind"] == CINDER.kind:
        yield from cinder.of_cinder(CINDER.parse({**obj, "status": {}}).spec)


def _of_database(database: Database) -> Iterator[ChangedDefault]:
    tls = database.active_tls
    if tls and tls.ca_bundle_secret_ref and tls.mode is None:
        effect = "the CA now verifies the server's certificate and name, which is held back if it fails"
        yield ChangedDefault("spec.database.tls.mode", effect, "mode: require")


def _public_passwords(secret: JsonObject) -> Iterator[tuple[str, str]]:
    for key, value in secret_data(as_stored(secret)).items():
        if value.startswith(_PUBLIC_PASSWORD):
            path = f"{'stringData' if key in (secret.get('stringData') or {}) else 'data'}[{key}]"
            yield path, f"{path}: is a public value from an example. Replace it with one of your own"


def _open_registration(secret: JsonObject) -> Iterator[tuple[str, str]]:
    if lacks_namespaces(as_stored(secret)):
        effect = "without this key, no new resource is placed on the target cluster"
        changed = ChangedDefault("stringData[namespaces]", effect, 'namespaces: "*"')
        yield changed.path, str(changed)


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
