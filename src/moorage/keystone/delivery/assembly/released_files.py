"""Keep a released backend's files in its ExternalKeystone's Secret, since the cloud may mount or reinstall them.

An annotation of the Secret has each such backend's last spec, because the web server's shared files are rendered from
it.
"""

import json
from collections.abc import Iterable
from typing import Final

from pydantic import TypeAdapter

from moorage.core.meta import JsonObject, owners_of, text_at
from moorage.keystone.backend_settings.adoption import is_released
from moorage.keystone.backend_settings.compare.provider_defaults import to_record
from moorage.keystone.backend_settings.ldap.variant import conf_key
from moorage.keystone.delivery.inputs.provider_files import served_by
from moorage.keystone.delivery.records.accepted import accepted_backend
from moorage.keystone.types.backend import KeystoneIdentityBackend, Spec

RELEASED: Final = "moorage.internal/released-backends"


def recorded(secret: JsonObject | None) -> dict[str, Spec]:
    """Return the specs by file name for LDAP, and otherwise by backend name."""
    text = text_at(secret, "metadata", "annotations", RELEASED)
    try:
        return TypeAdapter(dict[str, Spec]).validate_python(json.loads(text)) if text else {}
    except ValueError:  # edited by hand
        return {}


def pending(secret: JsonObject | None, backends: Iterable[KeystoneIdentityBackend]) -> dict[str, Spec]:
    """Return the entries that are missing for backends which are being released."""
    found = {}
    for backend in filter(is_released, backends):
        if backend.spec.ldap:
            key = conf_key(backend.spec.domain.name)
            is_published = key in ((secret or {}).get("data") or ())
        else:
            key = backend.metadata.name
            is_published = key in served_by(secret) and backend.status.accepted is not None
        if is_published and _is_ours(secret) and key not in recorded(secret):
            found[key] = to_record((accepted_backend(backend) or backend).spec)
    return found


def _is_ours(secret: JsonObject | None) -> bool:
    return text_at(secret, "metadata", "labels", "app.kubernetes.io/managed-by") == "moorage"


def with_record(secret: JsonObject, live: JsonObject | None, specs: dict[str, Spec]) -> JsonObject:
    """Record the specs of released backends in an annotation of the Secret.

    From its first released file on, a Secret has no owner, so that it outlives the ExternalKeystone.
    """
    if not specs and (live is None or owners_of(live) or not _is_ours(live)):
        return secret

    entries = {
        key: spec.model_dump(mode="json", by_alias=True, exclude_none=True, exclude={"mappings", "groups"})
        for key, spec in specs.items()
    }
    metadata = {name: value for name, value in secret["metadata"].items() if name != "ownerReferences"}
    metadata["annotations"] = metadata.get("annotations", {}) | {RELEASED: json.dumps(entries, sort_keys=True)}
    return secret | {"metadata": metadata}
