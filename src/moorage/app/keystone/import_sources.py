"""Find the domain files and mappings in the files, folders and Secrets that `keystone import` is given."""

import re
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final

from moorage.app.export.current import files, kolla
from moorage.app.export.current.deployment import DOMAIN_FILE, Deployment, Source
from moorage.app.export.current.values import Value
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.core.yamltext import Unreadable, load_all
from moorage.keystone.importing import conf_file, domain_config, templates
from moorage.runtime.manifests import files as manifest_files

_JSON_START: Final = re.compile(r"\s*(\{|\[\s*[{\]])")
_MANIFEST_START: Final = re.compile(r"((#.*|---\r?|\r?)\n)*(apiVersion|kind):")
_MAX_DOCUMENT_LENGTH: Final = 4 * 1024 * 1024
"""A Secret of 1 MiB, in base64, and again in kubectl's annotation."""
_NO_DOMAIN_FILE: Final = "contains no keystone.DOMAIN.conf or keystone.DOMAIN.json"


def read_sources(file: str, notes: list[str]) -> list[Source]:
    """Read a file, or the domain files in a folder, Secret or ConfigMap. `notes` receives the skipped names."""
    path = Path(file)
    if file != "-" and path.is_dir():
        found = list(_in_folder(path, notes))
    else:
        source = Source(file, path, manifest_files.text_of(file))
        holders = [item for item in _documents(source) if files.holds_files(item)]
        if not holders:
            return [source]
        found = [inner for holder in holders for inner in _in_manifest(source, holder)]
    if not found:
        raise InputError(file, _NO_DOMAIN_FILE, "Name Keystone's domain_config_dir, or the files themselves")
    return found


def file_reader(source: Source, current: Deployment) -> Callable[[str], str]:
    """Return a function that reads the files that `source` names."""
    return partial(kolla.container_file, current) if source.template else source.read_beside


def settings_in(source: Source) -> conf_file.Settings | None:
    """Return a domain's options, or None if the source should be a mapping."""
    if not _is_structured(source):
        if len(source.text) > files.MAX_CHARACTERS:
            raise InputError(source.label, "is larger than 1 MiB", "Check that it is a domain file")
        templates.refuse_statements(source.label, source.text)
        return conf_file.parse(source.label, source.text)
    documents = _documents(source)
    if len(documents) == 1 and domain_config.is_domain_config(documents[0]):
        return domain_config.parse(source.label, documents[0])
    return {} if source.domain and not any(documents) else None


def domain_configs(sources: Sequence[Source]) -> dict[str, JsonObject]:
    """Return the sections of each domain file, without its password."""
    configs: dict[str, JsonObject] = {}
    for source in sources:
        settings = settings_in(source)
        if settings is None:
            raise InputError(source.label, "is not a domain file", "Name a keystone.DOMAIN.conf, or its folder")

        config = configs[source.label] = {}
        for (section, name), setting in settings.items():
            if name != "password":
                config.setdefault(section, {})[name] = setting.value

    return configs


def _in_folder(folder: Path, notes: list[str]) -> Iterator[Source]:
    """Yield the domain files in a folder, and note the other entries unless they are hidden.

    Like Keystone, this ignores subfolders. A mounted Secret repeats its files in one.
    """
    for path in sorted(folder.iterdir()):
        if DOMAIN_FILE.fullmatch(path.name):
            yield Source(str(path), path, manifest_files.text_of(str(path)))
        elif not path.name.startswith("."):
            notes.append(f"{path}: skipped: not named keystone.DOMAIN.conf or keystone.DOMAIN.json")


def _in_manifest(source: Source, holder: JsonObject) -> Iterator[Source]:
    for held in files.held_files(Value(holder, source.label)):
        if held.domain:
            yield held._replace(label=f"{source.label}[{held.path.name}]")


def _is_structured(source: Source) -> bool:
    starts = _JSON_START.match(source.text) or _MANIFEST_START.match(source.text)
    return bool(starts) or source.path.suffix.lower() in (".json", ".yaml", ".yml")


def _documents(source: Source) -> list[Any]:
    if len(source.text) > _MAX_DOCUMENT_LENGTH:
        raise InputError(source.label, "is larger than 4 MiB", "Import only the domain files, Secret or mapping")
    try:
        return [item for item in load_all(source.text) if item is not None] if _is_structured(source) else []
    except Unreadable as error:
        templates.refuse_statements(source.label, source.text)
        where = f"{source.label}:{error.line}:{error.column}"
        raise InputError(where, error.why, "Correct the syntax there") from error
