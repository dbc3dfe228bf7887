"""Cache indices that the Cinder controllers share."""

from collections.abc import Iterable
from typing import Final

from moorage.core.meta import JsonObject, Key, controller_of, text_at
from moorage.openstack.kinds import DEPLOYMENT, JOB, SECRET
from moorage.runtime.spec import Index

from .types.backend import KIND as BACKEND
from .types.backup_backend import KIND as BACKUP_BACKEND
from .workload.names import backend_label, bounded

BACKENDS_OF: Final = "cinder/backends-of"
"""Backends by their Cinder's `namespace/name`."""
BACKENDS_WITH_KEY: Final = "cinder/backends-with-key"
"""Backends by their key Secret's `namespace/name`."""
BACKENDS_BY_LABEL: Final = "cinder/backends-by-label"
"""Backends by `namespace/` and the label value on their children."""
BACKEND_CHILDREN: Final = "cinder/backend-children"
"""The children of backends, by their Cinder's UID and by `UID/label value`."""
BACKUP_BACKENDS_OF: Final = "cinder/backup-backends-of"
"""Backup backends by their Cinder's `namespace/name`."""
BACKUP_BACKENDS_WITH_KEY: Final = "cinder/backup-backends-with-key"
"""Backup backends by their key Secret's `namespace/name`."""
BACKEND_CHILD_KINDS: Final = (DEPLOYMENT, JOB, SECRET)


def parent_key(backend: JsonObject) -> Key:
    return Key(backend["metadata"].get("namespace", ""), text_at(backend, "spec", "cinderRef", "name"))


def _key_secret(backend: JsonObject) -> Iterable[str]:
    name = text_at(backend, "spec", "rbd", "keySecretRef", "name")
    return [f"{backend['metadata'].get('namespace', '')}/{name}"] if name else []


def _label(backend: JsonObject) -> Iterable[str]:
    return [f"{backend['metadata'].get('namespace', '')}/{bounded(backend['metadata']['name'])}"]


def _owner_and_backend(child: JsonObject) -> Iterable[str]:
    label = backend_label(child)
    owner = controller_of(child) if label else None
    return [owner.uid, f"{owner.uid}/{label}"] if owner else []


INDICES: Final = (
    Index(BACKEND.resource, BACKENDS_OF, lambda backend: [str(parent_key(backend))], declared=True),
    Index(BACKEND.resource, BACKENDS_WITH_KEY, _key_secret, declared=True),
    Index(BACKEND.resource, BACKENDS_BY_LABEL, _label, declared=True),
    *(Index(kind, BACKEND_CHILDREN, _owner_and_backend) for kind in BACKEND_CHILD_KINDS),
)
BACKUP_INDICES: Final = (
    Index(BACKUP_BACKEND.resource, BACKUP_BACKENDS_OF, lambda backend: [str(parent_key(backend))], declared=True),
    Index(BACKUP_BACKEND.resource, BACKUP_BACKENDS_WITH_KEY, _key_secret, declared=True),
)
