"""Cache indices of KeystoneProjects."""

from typing import Final

from moorage.core.meta import JsonObject, text_at
from moorage.keystone.connection.reference import keystone_id
from moorage.keystone.types.project import KIND
from moorage.runtime.spec import Index

BY_KEYSTONE: Final = "project-by-keystone"
BY_PROJECT_ID: Final = "project-by-id"
"""By `keystone_id` and the recorded ID, because a clone of a cloud has the same IDs."""


def _keystone_of(project: JsonObject) -> list[str]:
    return [keystone_id(project)]


def _recorded_id(project: JsonObject) -> list[str]:
    id = text_at(project, "status", "projectID")
    return [f"{keystone_id(project)}/{id}"] if id else []


INDICES: Final = (
    Index(KIND.resource, BY_KEYSTONE, _keystone_of, declared=True),
    Index(KIND.resource, BY_PROJECT_ID, _recorded_id),
)
