"""Admission checks for PocketIDInstance that the CRD schema cannot express."""

from collections.abc import Iterator
from typing import Any, Final
from urllib.parse import SplitResult, urlsplit

from moorage.core import names
from moorage.core.cluster_domain import is_internal
from moorage.core.cron import time_zone
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.core.quantity import parse_quantity
from moorage.pocketid.tenancy.selection import external_address
from moorage.pocketid.types.instance import DOWNGRADE, KIND, PocketIDInstance, Spec
from moorage.pocketid.types.instance_deployment import Assets, EncryptionKey, Sensitive
from moorage.pocketid.types.references import LEAVE
from moorage.pocketid.validation import Check, admission, boolean_annotations
from moorage.schema.fielderror import FieldError, invalid, required
from moorage.schema.model import Model
from moorage.schema.review import Finding, Review

from .workload.admission import children

_SHARED: Final = frozenset(
    {"external", "admin_namespaces", "allowed_namespaces", "client_rotation", "app_url", "deployment_type"}
)
"""Fields that an external instance uses, or that a default fills in."""
_INLINE_WARNING: Final = "is visible to anyone who can read the resource; use a Secret (valueFrom)"
_UNSUPPORTED: Final = {
    "spec.builtInAPI": "Moorage does not manage the built-in API; remove the field, and use the admin page",
    "spec.francis": "Moorage runs one pod, with the embedded runtime; remove the field, or use spec.external",
    "spec.podDisruptionBudget": "it serves several replicas, and Moorage runs one pod; remove the field",
    **{
        f"spec.ui.assets.{Assets.alias_of(name)}.url": "Moorage uploads no images; use filePath, or the admin page"
        for name in Assets.model_fields
    },
}
"""Fields of pocket-id-operator that the CRD lacks, with the reason and the fix."""


def addresses(instance: PocketIDInstance, review: Review) -> Iterator[Finding]:
    spec = instance.spec
    given = {"spec.appUrl": spec.app_url, "spec.internalAppUrl": spec.internal_app_url}
    if spec.external is not None:
        given |= {"spec.external.url": spec.external.url, "spec.external.apiUrl": spec.external.api_url}
    for path, url in given.items():
        if url is not None:
            yield from _address(path, url)
    if spec.external is not None:
        yield from _key_destination("spec.external.apiUrl" if spec.external.api_url else "spec.external.url", review)
    if spec.external is None and spec.app_url is None:
        yield "spec.appUrl: without it, the token issuer is a cluster-internal address that browsers cannot reach"
    if spec.app_url is not None and urlsplit(spec.app_url).path.strip("/"):
        yield "spec.appUrl: Pocket-ID requires an origin without a path: the server will not start"


def _key_destination(path: str, review: Review) -> Iterator[str]:
    address = external_address(review.object)
    if _is_cleartext(address):
        yield f"{path}: http sends the API key unencrypted; use https"

    if review.old is not None and external_address(review.old) not in ("", address):
        yield (
            f"{path}: if this is a different server, all objects are recreated there and the old ones"
            " remain with valid secrets; changing the address of the same server is safe"
        )


def _address(path: str, url: str) -> Iterator[FieldError]:
    parts = _split(url)
    if parts is None or not parts.hostname or any(char.isspace() for char in url):
        yield invalid(path, url, "must be a URL with a host")
    elif parts.username is not None or parts.password is not None:
        yield invalid(path, f"{parts.scheme}://...@{parts.hostname}", "must not contain credentials")
    elif parts.query or parts.fragment:
        yield invalid(path, url, "must have neither a query nor a fragment")


def _split(url: str) -> SplitResult | None:
    try:
        parts = urlsplit(url)
        _ = parts.port
    except ValueError:
        return None
    return parts


def _is_cleartext(url: str) -> bool:
    parts = _split(url)
    host = (parts.hostname or "") if parts else ""
    return (
        url.startswith("http://")
        and not is_internal(host)
        and not host.endswith("localhost")
        and host not in ("127.0.0.1", "::1")
        and "." in host
    )


def deployment(instance: PocketIDInstance, _review: Review) -> Iterator[Finding]:
    spec = instance.spec
    if spec.external is not None:
        yield from _unused(spec)
        return
    for reason in names.dns1035_label(instance.metadata.name):
        yield invalid("metadata.name", instance.metadata.name, f"is also used as the Service name: {reason}")
    if fault := _size_error(str(spec.volume.size)):
        yield invalid("spec.persistence.size", spec.volume.size, fault)
    if spec.timezone is not None:
        try:
            time_zone(spec.timezone)
        except InputError:
            yield invalid("spec.timezone", spec.timezone, "is not an IANA time zone, such as Europe/Berlin")
    for index, item in enumerate(spec.env or ()):
        if not isinstance(item.get("name"), str) or not item["name"]:
            yield required(f"spec.env[{index}].name", "a variable needs a name")
    yield from (f"{path}.value: {_INLINE_WARNING}" for path in _inline("spec", spec))


def _unused(spec: Spec) -> Iterator[str]:
    for name in sorted(spec.model_fields_set - _SHARED):
        value = getattr(spec, name)
        info = Spec.model_fields[name]
        if value is not None and value != info.get_default(call_default_factory=True):
            yield f"spec.{info.alias}: has no effect on an external instance"


def _inline(path: str, node: Any) -> Iterator[str]:
    """Yield the paths of sensitive values given inline."""
    if isinstance(node, Sensitive | EncryptionKey):
        if node.value is not None:
            yield path
    elif isinstance(node, Model):
        for name, info in type(node).model_fields.items():
            yield from _inline(f"{path}.{info.alias}", getattr(node, name))


def _size_error(size: str) -> str:
    try:
        return "" if parse_quantity(size) > 0 else "must be greater than zero"
    except ValueError as error:
        return str(error)


def siblings(_instance: PocketIDInstance, review: Review) -> Iterator[Finding]:
    """Warn about two instances for one server, which would compete for its objects."""
    own = set(conflict_keys(review.object))
    for other in review.siblings:
        if own.intersection(conflict_keys(other)):
            yield (
                f"spec.external.url: PocketIDInstance {other['metadata']['name']} is the same server;"
                " one of the two is enough"
            )


def conflict_keys(obj: JsonObject) -> Iterator[str]:
    if external := obj["spec"].get("external"):
        yield from dict.fromkeys((external["url"].rstrip("/"), external_address(obj)))


CHECKS: Final[tuple[Check[PocketIDInstance], ...]] = (
    addresses,
    deployment,
    children,
    boolean_annotations(LEAVE, DOWNGRADE),
    siblings,
)
ADMISSION: Final = admission(KIND, CHECKS, conflict_keys, _UNSUPPORTED)
