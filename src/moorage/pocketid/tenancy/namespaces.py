"""Decide which namespaces may use an instance or an API, and which ones it trusts."""

from __future__ import annotations

from moorage.core.meta import JsonObject


def admits(obj: JsonObject, namespace: str) -> bool:
    """Whether an instance or API allows the namespace. Its own is always allowed."""
    allowed = obj["spec"].get("allowedNamespaces")
    return allowed is None or namespace == obj["metadata"]["namespace"] or namespace in allowed


def trusts(instance: JsonObject, namespace: str) -> bool:
    """Whether the namespace may create administrators and adopt existing objects."""
    return namespace == instance["metadata"]["namespace"] or namespace in (
        instance["spec"].get("adminNamespaces") or ()
    )
