"""Merge the declared security contexts of a deployed server over hardened defaults."""

from collections.abc import Iterator
from typing import Final

from moorage.core.meta import JsonObject, value_at
from moorage.pocketid.types.instance import PocketIDInstance, Spec
from moorage.schema.fielderror import FieldError, forbidden

UID: Final = 1000
"""The user that the server's own image runs as."""
ID_FIELDS: Final = ("runAsUser", "runAsGroup", "fsGroup")
_POD: Final[JsonObject] = {
    "runAsNonRoot": True,
    **dict.fromkeys(ID_FIELDS, UID),
    "seccompProfile": {"type": "RuntimeDefault"},
}
_CONTAINER: Final[JsonObject] = {
    "allowPrivilegeEscalation": False,
    "readOnlyRootFilesystem": True,
    "capabilities": {"drop": ["ALL"]},
}
_ROOT_CAPABILITIES: Final = ("CHOWN", "DAC_OVERRIDE", "SETGID", "SETUID")
"""Started as root, the image's entry point takes over the data directory and switches to another user."""


def pod_context(instance: PocketIDInstance) -> JsonObject:
    """Keep inherited IDs, because they own the files on the volume."""
    entries = (item.partition("=") for item in instance.status.inherited_settings or ())
    ids = {name: int(number) for name, _, number in entries if name in ID_FIELDS and number.isdecimal()}
    declared = instance.spec.pod_security_context or {}
    needs_root = {**ids, **declared}.get("runAsUser") == 0 or any(
        _is_root(context) and "runAsNonRoot" not in context for context in _template_contexts(instance.spec)
    )
    return _merged({**_POD, **ids, "runAsNonRoot": not needs_root}, declared)


def container_context(instance: PocketIDInstance) -> JsonObject:
    """Build the container's security context from the defaults and the declared fields.

    A default is relaxed only if Kubernetes would otherwise refuse the declared fields, or the image could not start.
    """
    declared = instance.spec.container_security_context or {}
    defaults = dict(_CONTAINER)
    if _is_root(declared):
        defaults["runAsNonRoot"] = False
    if _is_root({**pod_context(instance), **declared}):
        defaults["capabilities"] = {"drop": ["ALL"], "add": list(_ROOT_CAPABILITIES)}
    capabilities = declared.get("capabilities")
    if declared.get("privileged") or "SYS_ADMIN" in str(value_at(capabilities, "add")):
        del defaults["allowPrivilegeEscalation"]
    if isinstance(capabilities, dict):
        declared = {**declared, "capabilities": _merged(defaults["capabilities"], capabilities)}
    return _merged(defaults, declared)


def runs_as_root(instance: PocketIDInstance) -> bool:
    return _is_root({**pod_context(instance), **container_context(instance)})


def root_errors(instance: PocketIDInstance) -> Iterator[FieldError]:
    """Find declared fields that contradict each other, so that the kubelet would not start the container."""
    context = {**pod_context(instance), **container_context(instance)}
    if _is_root(context) and context.get("runAsNonRoot"):
        in_container = value_at(instance.spec.container_security_context, "runAsNonRoot")
        path = f"spec.{'container' if in_container else 'pod'}SecurityContext.runAsNonRoot"
        yield forbidden(path, "the pod cannot start with runAsUser 0; remove one of the two")


def root_warnings(spec: Spec) -> Iterator[str]:
    contexts = {
        "podSecurityContext": spec.pod_security_context,
        "containerSecurityContext": spec.container_security_context,
    }
    for field, context in contexts.items():
        if _is_root(context or {}):
            yield (
                f"spec.{field}.runAsUser:"
                f" starts the server as root, which Pod Security level restricted refuses; use {UID}"
            )
        if value_at(context, "privileged"):
            yield f"spec.{field}.privileged: gives the server control of its node; remove it"


def _template_contexts(spec: Spec) -> Iterator[JsonObject]:
    """Yield the contexts of the pod and the containers in `podTemplate`, which has no schema."""
    pod = value_at(spec.pod_template, "spec")
    lists = (value_at(pod, name) for name in ("containers", "initContainers"))
    for owner in (pod, *(item for items in lists if isinstance(items, list) for item in items)):
        if isinstance(context := value_at(owner, "securityContext"), dict):
            yield context


def _is_root(context: JsonObject) -> bool:
    return bool(context.get("runAsUser") == 0)


def _merged(defaults: JsonObject, declared: JsonObject) -> JsonObject:
    # A declared null removes a default.
    return {name: value for name, value in {**defaults, **declared}.items() if value is not None}
