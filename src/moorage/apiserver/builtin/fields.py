"""Field validators shared by the built-in kinds, with kube-apiserver's messages."""

import ipaddress
import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any

from moorage.core import names
from moorage.core.meta import JsonObject
from moorage.core.quantity import parse_quantity
from moorage.core.selectors import from_wire
from moorage.schema.fielderror import ErrorType, FieldError, duplicate, forbidden, invalid, not_found, required

type Errors = Iterator[FieldError]

_PERCENT = re.compile(r"[0-9]+%")
_PORT_NAME = re.compile(r"[-a-z0-9]*")
PROTOCOLS = ("SCTP", "TCP", "UDP")
IMMUTABLE = "field is immutable"


def non_negative(path: str, value: Any) -> Errors:
    if isinstance(value, int) and value < 0:
        yield invalid(path, value, "must be greater than or equal to 0")


def non_negatives(obj: Mapping[str, Any], path: str, *fields: str) -> Errors:
    for name in fields:
        yield from non_negative(f"{path}.{name}", obj.get(name))


def one_of(path: str, value: Any, *supported: str) -> Errors:
    if value not in supported:
        listed = ", ".join(json.dumps(item) for item in supported)
        yield FieldError(path, ErrorType.NOT_SUPPORTED, f"supported values: {listed}", value)


def invalid_each(path: str, value: str, found: Iterable[str]) -> Errors:
    for text in found:
        yield invalid(path, value, text)


def require_value(path: str, value: Any) -> Errors:
    if not value:
        yield required(path)


def unique_label(path: str, name: str, taken: set[str]) -> Errors:
    """Require a unique RFC 1123 label. `taken` collects the labels seen so far."""
    if not name:
        yield required(path)
    elif wrong := names.dns1123_label(name):
        yield from invalid_each(path, name, wrong)
    elif name in taken:
        yield duplicate(path, name)
    taken.add(name)


def port(path: str, value: Any) -> Errors:
    if not isinstance(value, int) or not 1 <= value <= 65535:
        yield invalid(path, value, "must be between 1 and 65535, inclusive")


def port_name(path: str, value: str) -> Errors:
    """Validate that a port's name has the IANA form."""
    if len(value) > 15:
        yield invalid(path, value, "must be no more than 15 characters")
    if not _PORT_NAME.fullmatch(value):
        yield invalid(path, value, "must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)")
    if not re.search("[a-z]", value):
        yield invalid(path, value, "must contain at least one letter (a-z)")
    if "--" in value:
        yield invalid(path, value, "must not contain consecutive hyphens")
    if value.startswith("-") or value.endswith("-"):
        yield invalid(path, value, "must not begin or end with a hyphen")


def port_or_name(path: str, value: Any) -> Errors:
    yield from port_name(path, value) if isinstance(value, str) else port(path, value)


def labels(path: str, values: Mapping[str, str] | None) -> Errors:
    for key, value in (values or {}).items():
        yield from invalid_each(path, key, names.qualified_name(key))
        yield from invalid_each(path, value, names.label_value(value))


def annotation_keys(path: str, values: Mapping[str, str] | None) -> Errors:
    for key in values or {}:
        yield from invalid_each(path, key, names.qualified_name(key.lower()))


def selector(path: str, value: Mapping[str, Any] | None) -> Errors:
    """Validate a metav1.LabelSelector."""
    found = value or {}
    yield from labels(f"{path}.matchLabels", found.get("matchLabels"))
    for index, item in enumerate(found.get("matchExpressions") or ()):
        yield from _expression(f"{path}.matchExpressions[{index}]", item)


def _expression(path: str, item: Mapping[str, Any]) -> Errors:
    values = item.get("values") or ()
    match item.get("operator"):
        case "In" | "NotIn":
            if not values:
                yield required(f"{path}.values", "must be specified when `operator` is 'In' or 'NotIn'")
        case "Exists" | "DoesNotExist":
            if values:
                yield forbidden(f"{path}.values", "may not be specified when `operator` is 'Exists' or 'DoesNotExist'")
        case other:
            yield invalid(f"{path}.operator", other, "not a valid selector operator")
    key = item.get("key") or ""
    yield from invalid_each(f"{path}.key", key, names.qualified_name(key))
    for index, text in enumerate(values):
        yield from invalid_each(f"{path}.values[{index}]", text, names.label_value(text))


def percent_or_number(path: str, value: Any) -> Errors:
    """Require a count, or a percentage such as `25%`."""
    if isinstance(value, int):
        yield from non_negative(path, value)
    elif not _PERCENT.fullmatch(value):
        text = "a valid percent string must be a numeric string followed by an ending '%' (e.g. '1%',  or '93%', "
        yield invalid(path, value, text + "regex used for validation is '[0-9]+%')")


def at_most_100_percent(path: str, value: Any) -> Errors:
    if isinstance(value, str) and _PERCENT.fullmatch(value) and int(value[:-1]) > 100:
        yield invalid(path, value, "must not be greater than 100%")


def ip_address(path: str, value: str) -> Errors:
    """Validate an IPv4 or IPv6 address."""
    try:
        ipaddress.ip_address(value)
    except ValueError:
        yield invalid(path, value, "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)")


def network(value: Any) -> ipaddress.IPv4Network | ipaddress.IPv6Network | None:
    try:
        return ipaddress.ip_network(value, strict=False) if "/" in str(value) else None
    except ValueError:
        return None


def quantity(path: str, value: Any, *, positive: bool = False) -> Errors:
    """Validate that a quantity is not negative or, with `positive`, that it is greater than zero."""
    try:
        number = parse_quantity(value)
    except ValueError as error:
        yield invalid(path, value, str(error))
        return
    if positive and number <= 0:
        yield invalid(path, value, "must be greater than zero")
    elif number < 0:
        yield invalid(path, value, "must be greater than or equal to 0")


def unchanged(path: str, value: Any, old: Any) -> Errors:
    """Yield an error if an update changes an immutable field."""
    if value != old:
        yield invalid(path, value, IMMUTABLE)


def known(path: str, value: str, all_known: Iterable[str]) -> Errors:
    """Require a name that is declared elsewhere in the object."""
    if value not in all_known:
        yield not_found(path, value)


def selects(value: JsonObject | None, found: Mapping[str, str] | None) -> bool:
    """Whether a selector matches labels; an invalid selector matches nothing."""
    try:
        return from_wire(value).matches(found)
    except ValueError, KeyError:
        return False


def only_first(path: str, kinds: Sequence[str], what: str, check: Callable[[str, str], Errors]) -> Errors:
    """Check the first of several mutually exclusive fields, and forbid the rest."""
    for index, kind in enumerate(kinds):
        if index:
            yield forbidden(f"{path}.{kind}", f"may not specify more than 1 {what}")
        else:
            yield from check(f"{path}.{kind}", kind)
