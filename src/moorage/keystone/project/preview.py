"""Describe what deleting a KeystoneProject does, from the object alone."""

from moorage.core.meta import JsonObject, text_at, value_at


def is_only_released(project: JsonObject) -> bool:
    """A project that Moorage created stays created, whatever its mode says later."""
    if text_at(project, "status", "projectID"):
        return bool(value_at(project, "status", "adopted"))
    return text_at(project, "spec", "mode") == "Adopt"


def deletion_effect(project: JsonObject) -> str:
    if value_at(project, "status", "conditions") and not text_at(project, "status", "projectID"):
        return "leaves the cloud's projects as they are, because it has none of them"
    if is_only_released(project):
        return "revokes its declared roles, and does not disable the project"
    if text_at(project, "spec", "deletionPolicy") == "Delete":
        return "revokes its declared roles, disables the project, and deletes it once it is empty"
    return "revokes its declared roles, disables the project, and keeps it with its data"
