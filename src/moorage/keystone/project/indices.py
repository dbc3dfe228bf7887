"""Cache indices of KeystoneProjects."""

from typing import Final

from moorage.core.meta import JsonObject, text_at
from moorage.keystone.connection.reference import BY_KEYSTONE as BACKEND_BY_KEYSTONE
from moorage.keystone.connection.reference import keystone_id
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.project import KIND
from moorage.openstack.identity.names import folded
from moorage.runtime.spec import Index

BY_KEYSTONE: Final = "project-by-keystone"
BY_NAME: Final = "project-by-name"
BY_PARENT: Final = "project-by-parent"
BY_PROJECT_ID: Final = "project-by-id"
"""By `keystone_id` and the recorded ID, because a clone of a cloud has the same IDs."""


def name_of(project: JsonObject) -> str:
    """Identify the project that a resource declares. MariaDB ignores the letter case and the accents of names."""
    return _place(project, text_at(project, "spec", "name") or text_at(project, "metadata", "name"))


def parent_of(project: JsonObject) -> str:
    return _place(project, text_at(project, "spec", "parent"))


def _place(project: JsonObject, name: str) -> str:
    return folded(f"{keystone_id(project)}/{text_at(project, 'spec', 'domainName')}/{name}")


def _keystone_of(obj: JsonObject) -> list[str]:
    return [keystone_id(obj)]


def _recorded_id(project: JsonObject) -> list[str]:
    id = text_at(project, "status", "projectID")
    return [f"{keystone_id(project)}/{id}"] if id else []


INDICES: Final = (
    Index(KIND.resource, BY_KEYSTONE, _keystone_of, declared=True),
    Index(BACKEND.resource, BACKEND_BY_KEYSTONE, _keystone_of, declared=True),
    Index(KIND.resource, BY_NAME, lambda project: [name_of(project)], declared=True),
    Index(KIND.resource, BY_PARENT, lambda project: [parent_of(project)], declared=True),
    Index(KIND.resource, BY_PROJECT_ID, _recorded_id),
)
