"""Decide which namespaces may use an instance or an API, and which ones it trusts."""

from collections.abc import Sequence

from moorage.core.meta import JsonObject
from moorage.pocketid.migrations import inherits_namespace, recorded_namespaces
from moorage.pocketid.types.references import ALL_NAMESPACES


def admits(obj: JsonObject, namespace: str, *, is_in_use: bool = False) -> bool:
    """Whether an instance or API allows the namespace. Its own is always allowed.

    `is_in_use` means that the resource which asks already belongs to the instance, or has a grant of the API.
    """
    allowed = obj["spec"].get("allowedNamespaces")
    if allowed is None:
        return trusts(obj, namespace) or inherits_namespace(obj, namespace, is_in_use=is_in_use)
    return namespace == obj["metadata"]["namespace"] or namespace in allowed or ALL_NAMESPACES in allowed


def trusts(instance: JsonObject, namespace: str) -> bool:
    """Whether the namespace may create administrators and adopt existing objects."""
    return namespace == instance["metadata"]["namespace"] or namespace in (
        instance["spec"].get("adminNamespaces") or ()
    )


def allowing_line(obj: JsonObject, *namespaces: str) -> str:
    """Build the line that allows these namespaces, and keeps those that are allowed now."""
    spec = obj["spec"]
    allowed = spec.get("allowedNamespaces")
    if allowed is None:
        allowed = [*(spec.get("adminNamespaces") or ()), *(recorded_namespaces(obj) or ())]
    return f"allowedNamespaces: [{', '.join(sorted({*allowed, *namespaces}))}]"


def unlisted_warning(obj: JsonObject, inherited: Sequence[str]) -> str:
    """Report the namespaces that are allowed only by the status, which a rebuilt cluster would not have."""
    if not inherited:
        return ""
    line = allowing_line(obj, *inherited)
    return f"other namespaces use it although the spec does not list them; to keep them, declare spec.{line}"
