"""Read the files of an OIDCMetadataDir. Errors never quote them, because they contain client secrets."""

import json
import os
import re
from collections.abc import Iterable
from pathlib import Path

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.keystone.importing.oidc_settings import Metadata
from moorage.keystone.importing.templates import is_template
from moorage.runtime.manifests.files import Note

from . import files
from .deployment import Deployment, Source


def is_metadata(path: Path) -> bool:
    return path.suffix in (*files.METADATA_SUFFIXES, ".conf") and os.path.exists(path.with_suffix(".provider"))


def add(deployment: Deployment, sources: Iterable[Source]) -> None:
    documents = {source.path: document_in(deployment, source) for source in sources}
    for path, document in documents.items():
        if path.suffix == ".provider" and isinstance(issuer := document.get("issuer"), str):
            parts = (documents.get(path.with_suffix(f".{suffix}"), {}) for suffix in Metadata._fields)
            deployment.oidc_config.metadata[issuer] = Metadata(*parts)


def in_configured_folders(deployment: Deployment) -> list[Source]:
    """Read the metadata files in the folders that OIDCMetadataDir names, if they are readable on this machine.

    On a Keystone host, the folder is where the directive says.
    """
    folders = filter(os.path.isabs, deployment.oidc_config.values_of("OIDCMetadataDir"))
    paths = (path for folder in folders if os.path.isdir(folder) for path in sorted(Path(folder).glob("*")))
    return [files.read(path) for path in paths if is_metadata(path) and os.access(path, os.R_OK)]


def document_in(deployment: Deployment, source: Source) -> JsonObject:
    # One unresolved value must not hide the other members.
    text = re.sub(r'("client_secret"\s*:\s*)(\{\{[\w\s|]*\}\})', r'\1"\2"', source.text)
    try:
        document = json.loads(text.strip() or "{}")
    except ValueError, RecursionError:
        document = None

    if isinstance(document, dict):
        return document
    if is_template(source.text) or source.text.startswith("$ANSIBLE_VAULT"):
        deployment.unchecked.add(Note(source.label, "is a template or encrypted, so check it for conflicts yourself"))
        return {}
    raise InputError(source.label, "is not a JSON object", "Correct it, or leave the file out of --current")
