"""Select a resource's PocketIDInstance by label, among those in any namespace that allow it."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from moorage.core import conditions, names
from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject, Key, is_terminating, key_of, status_of
from moorage.core.selectors import from_wire
from moorage.pocketid.types.references import BoundInstance, LabelSelector
from moorage.schema.fielderror import FieldError, forbidden, invalid, required

from .namespaces import admits, allowing_line, trusts

_LISTED: Final = 8
_UUID: Final = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", re.IGNORECASE)
"""Generated IDs are unique across servers, unlike user-chosen ones."""


@dataclass(frozen=True, slots=True)
class Selected:
    """The selected instance. `left` is the previous binding, if it differs."""

    instance: JsonObject
    left: BoundInstance | None = None

    @property
    def key(self) -> Key:
        return key_of(self.instance)


@dataclass(frozen=True, slots=True)
class NotSelected:
    """Zero or several instances match. `why` is a stable condition message."""

    why: str
    reason: str = "InstanceSelectionError"


type Selection = Selected | NotSelected


def select(
    selector: LabelSelector | None, namespace: str, instances: Iterable[JsonObject], bound: BoundInstance | None = None
) -> Selection:
    """Select the one matching instance that allows the namespace.

    An existing binding wins while it still matches, so a new instance can neither block nor capture a resource.
    """
    everything = sorted(instances, key=key_of)
    matching = _matching({} if selector is None else selector.to_wire(), everything)
    home = bound_instance(bound, matching)
    open_to_us = _prefer_active([item for item in matching if admits(item, namespace, is_in_use=item is home)])
    if (stays := bound_instance(bound, open_to_us)) is not None:
        return Selected(stays)
    if len(open_to_us) == 1:
        return Selected(open_to_us[0], bound)
    if len(open_to_us) > 1:
        return NotSelected(_many(selector, open_to_us))
    if matching:
        return NotSelected(_not_allowed(namespace, matching), "NotPermitted")
    return NotSelected(_none(selector, everything))


def withdrawn_from(
    selector: LabelSelector | None, namespace: str, instances: Iterable[JsonObject], bound: BoundInstance | None
) -> JsonObject | None:
    """Return the bound instance if it still matches the selector, but no longer allows the namespace."""
    home = bound_instance(bound, _matching({} if selector is None else selector.to_wire(), instances))
    return None if home is None or admits(home, namespace, is_in_use=True) else home


def _matching(selector: JsonObject, instances: Iterable[JsonObject]) -> list[JsonObject]:
    chosen = from_wire(selector)
    return [item for item in instances if chosen.matches(_labels(item))]


def _prefer_active(found: list[JsonObject]) -> list[JsonObject]:
    """Drop terminating instances, unless there are no others."""
    return [item for item in found if not is_terminating(item)] or found


def bound_instance(bound: BoundInstance | None, instances: Iterable[JsonObject]) -> JsonObject | None:
    return next((item for item in instances if bound is not None and is_bound(bound, item)), None)


def is_bound(bound: BoundInstance, instance: JsonObject) -> bool:
    return is_bound_to(bound, key_of(instance))


def is_bound_to(bound: BoundInstance, key: Key) -> bool:
    return key == Key(bound.namespace, bound.name)


def selector_errors(selector: LabelSelector | None) -> Iterator[FieldError]:
    """Validate a label selector as apimachinery does."""
    if selector is None:
        return
    for key, value in (selector.match_labels or {}).items():
        yield from _key_faults("spec.instanceSelector.matchLabels", key)
        yield from (
            invalid(f"spec.instanceSelector.matchLabels[{key}]", value, reason) for reason in names.label_value(value)
        )
    for index, item in enumerate(selector.match_expressions or ()):
        path = f"spec.instanceSelector.matchExpressions[{index}]"
        yield from _key_faults(f"{path}.key", item.key)
        if item.operator in ("In", "NotIn"):
            if not item.values:
                yield required(f"{path}.values", "must be specified when `operator` is 'In' or 'NotIn'")
            for at, value in enumerate(item.values or ()):
                yield from (invalid(f"{path}.values[{at}]", value, reason) for reason in names.label_value(value))
        elif item.values:
            yield forbidden(f"{path}.values", "may not be specified when `operator` is 'Exists' or 'DoesNotExist'")


def same_instance(one: JsonObject, other: JsonObject) -> bool:
    """Whether two resources in a namespace share a binding or a selector.

    For admission, which cannot list instances.
    """
    instance = bound_key(one)
    other_instance = bound_key(other)
    if instance is not None and other_instance is not None:
        return instance == other_instance
    return bool(one["spec"].get("instanceSelector") == other["spec"].get("instanceSelector"))


def home_instance(obj: JsonObject, instances: Iterable[JsonObject]) -> JsonObject | None:
    """Return the bound instance, or the selected one if the resource is unbound."""
    bound = bound_key(obj)
    if bound is None:
        return _selected(obj, instances)
    return next((item for item in instances if key_of(item) == bound), None)


def applies_to(obj: JsonObject, instance: JsonObject | None) -> bool:
    """Whether a resource's references count on an instance: it is allowed there, and is bound to it or selects it.

    Otherwise a disallowed namespace could restrict clients or block deletions. A resource that is still moving counts,
    so that uncertainty never opens a client.
    """
    if instance is None:
        return False

    belongs = bound_key(obj) == key_of(instance)
    if not admits(instance, obj["metadata"]["namespace"], is_in_use=belongs):
        return False
    return belongs or bool(_matching(obj["spec"].get("instanceSelector") or {}, [instance]))


def same_server(instance: JsonObject, other_instance: JsonObject, *ids: str) -> bool:
    """Whether `instance` considers `other_instance` to be the same server.

    A shared address always suffices. A shared issuer or generated ID can be faked, so it counts only from a trusted
    namespace. Different issuers override shared `ids`, because a cloned server keeps its IDs.
    """
    if key_of(instance) == key_of(other_instance) or same_address(instance, other_instance):
        return True
    if not trusts(instance, key_of(other_instance).namespace):
        return False
    issuer = _issuer(instance)
    other_issuer = _issuer(other_instance)
    if (_addresses(instance) | issuer) & (_addresses(other_instance) | other_issuer):
        return True
    differ = issuer and other_issuer and issuer != other_issuer
    return not differ and any(_UUID.fullmatch(id) for id in ids)


def same_address(instance: JsonObject, other_instance: JsonObject) -> bool:
    return bool(_addresses(instance) & _addresses(other_instance))


def is_reached_at(instance: JsonObject, address: str) -> bool:
    return _normalized(address) in _addresses(instance)


def is_ready(instance: JsonObject) -> bool:
    """Whether the instance has proven administrator access at its current address."""
    return conditions.is_ready(instance) and status_is_current(instance)


def status_is_current(instance: JsonObject) -> bool:
    """Whether the status refers to the address now in the spec."""
    status = status_of(instance)
    named = external_address(instance)
    return not named or _normalized(named) == _normalized(status.get("url") or named)


def external_address(instance: JsonObject) -> str:
    """The address that receives an external instance's API key, or "".

    Only this address identifies the server. Beside an `apiUrl`, `url` is never contacted, so anyone can claim any.
    """
    external = instance["spec"].get("external") or {}
    return str(external.get("apiUrl") or external.get("url") or "").rstrip("/")


def declared_issuer(instance: JsonObject) -> str:
    """The issuer that the spec names apart from the operator's address for the server, or ""."""
    external = instance["spec"].get("external") or {}
    public = external.get("url") if external.get("apiUrl") else None
    return str(instance["spec"].get("appUrl") or public or "")


def _addresses(instance: JsonObject) -> set[str]:
    found = (external_address(instance), status_of(instance).get("url"))
    return {_normalized(text) for text in found if text}


def _issuer(instance: JsonObject) -> set[str]:
    issuer = declared_issuer(instance)
    return {_normalized(issuer)} if issuer else set()


def _normalized(address: str) -> str:
    return address.rstrip("/").casefold()


def _selected(obj: JsonObject, instances: Iterable[JsonObject]) -> JsonObject | None:
    found = _matching(obj["spec"].get("instanceSelector") or {}, instances)
    open_to_it = _prefer_active([item for item in found if admits(item, obj["metadata"]["namespace"])])
    return open_to_it[0] if len(open_to_it) == 1 else None


def bound_key(obj: JsonObject) -> Key | None:
    bound = status_of(obj).get("instance")
    return Key(bound["namespace"], bound["name"]) if bound else None


def _key_faults(path: str, key: str) -> Iterator[FieldError]:
    yield from (invalid(path, key, reason) for reason in names.qualified_name(key))


def _labels(instance: JsonObject) -> dict[str, str]:
    return instance["metadata"].get("labels") or {}


def _many(selector: LabelSelector | None, found: Sequence[JsonObject]) -> str:
    how = (
        "the object has no instanceSelector, so it matches"
        if _is_empty(selector)
        else f"instanceSelector {_shown(selector)} matches"
    )
    return (
        f"{how} {len(found)} PocketIDInstances, but exactly one is required: {_listed(found)}; select one by its labels"
    )


def _not_allowed(namespace: str, matching: Sequence[JsonObject]) -> str:
    remedy = f"add {namespace} to spec.allowedNamespaces of the right one"
    if len(matching) == 1:
        remedy = f"its owner can declare spec.{allowing_line(matching[0], namespace)}"
    return f"no matching PocketIDInstance allows namespace {namespace}: {_listed(matching)}; {remedy}"


def _none(selector: LabelSelector | None, everything: Sequence[JsonObject]) -> str:
    if not everything:
        return "there is no PocketIDInstance in any namespace; create one"
    return f"instanceSelector {_shown(selector)} matches no PocketIDInstance; there are: {_listed(everything)}"


def _is_empty(selector: LabelSelector | None) -> bool:
    return selector is None or not (selector.match_labels or selector.match_expressions)


def _listed(found: Sequence[JsonObject]) -> str:
    shown = [f"{key_of(item)} ({_pairs(_labels(item)) or 'no labels'})" for item in found]
    return join_limited(shown, _LISTED, before_rest=", ")


def _pairs(labels: dict[str, str]) -> str:
    return ",".join(f"{key}={value}" for key, value in sorted(labels.items()))


def _shown(selector: LabelSelector | None) -> str:
    """Format the selector as for `kubectl get -l`."""
    if selector is None:
        return "{}"
    parts = [f"{key}={value}" for key, value in sorted((selector.match_labels or {}).items())]
    for item in selector.match_expressions or ():
        values = f"({','.join(item.values or ())})"
        parts.append(
            {
                "In": f"{item.key} in {values}",
                "NotIn": f"{item.key} notin {values}",
                "Exists": item.key,
                "DoesNotExist": f"!{item.key}",
            }[item.operator]
        )
    return ",".join(parts) or "{}"
