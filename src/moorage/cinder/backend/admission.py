"""Default and validate a CinderBackend, without connecting to its storage."""

from collections.abc import Iterator
from functools import partial
from typing import Final

from pydantic import ValidationError

from moorage.cinder import catalog
from moorage.cinder.types.backend import KIND, CinderBackend, CinderBackendSpec
from moorage.cinder.validation import check_options, check_storage, cinder_of
from moorage.core.holds import held_warnings
from moorage.core.meta import JsonObject, value_at
from moorage.openstack.config.options import check_option, is_stored
from moorage.runtime.validation import with_defaults
from moorage.schema.fielderror import FieldError, forbidden, invalid
from moorage.schema.review import Admission, Finding, Review, Verdict, to_verdict
from moorage.schema.structural import blocks_rules

from . import options, overlaps
from .limits import lost_limits
from .storage_edits import spec_edits, warnings_for
from .type_rules import check_types

MAX_NAME: Final = 35
"""The name part of the annotation `last-service-remove-<name>-job-uid` may have 63 characters."""
MAX_NAMES: Final = 47
"""The name of the Job `<cinder>-<name>-service-remove` becomes a label value, which may have 63 characters."""


def validate(review: Review) -> Verdict:
    # Repeat the schema's patterns and bounds, in case the installed CRD is an older one.
    structure = KIND.structural.validate({"spec": review.object.get("spec")})
    if blocks_rules(structure):
        return structure
    return structure + to_verdict(_findings(KIND.parse({**review.object, "status": None}), review))


def _findings(backend: CinderBackend, review: Review) -> Iterator[Finding]:
    spec = backend.spec
    if review.operation == "CREATE":
        yield from _check_name(backend.metadata.name, spec.cinder_ref.name)
    yield from check_storage(spec.type, spec.nfs, spec.rbd)
    yield from _check_extra_options(spec, review.old)
    yield from check_types(spec.volume_types, review)
    yield from _edit_warnings(backend, review.old)
    yield from _cache_warnings(spec, review.parent)
    yield from _check_libvirt_secret(review)
    yield from overlaps.warnings(review.object, review.siblings, review.parent)


def _check_name(name: str, cinder: str) -> Iterator[FieldError]:
    path = "metadata.name"
    if name.lower() in catalog.reserved_sections():
        yield invalid(path, name, "is reserved: cinder.conf already has a section of this name; choose another name")
    if "@" in name or "#" in name:
        yield invalid(path, name, "must not contain @ or #, which separate the host, backend and pool in Cinder")
    if len(name) > MAX_NAME:
        yield invalid(path, name, f"has {len(name)} characters; shorten it to at most {MAX_NAME}")
    if (total := len(name) + len(cinder)) > MAX_NAMES:
        detail = f"has {total} characters together with spec.cinderRef.name; shorten them to at most {MAX_NAMES}"
        yield invalid(path, name, detail)


def _check_libvirt_secret(review: Review) -> Iterator[Finding]:
    """Refuse a second Ceph user for one libvirt secret.

    A stored backend only draws a warning. So does one without a Cinder, which may be exported to a tool that has a
    libvirt secret of its own.
    """
    path = "spec.rbd.secretUUID"
    clash = overlaps.secret_clash(review.object, review.siblings)
    if not clash:
        return

    is_stored_already = review.old is not None and overlaps.secret_clash(review.old, review.siblings)
    yield f"{path}: {clash}" if is_stored_already or review.parent is None else forbidden(path, clash)


def _edit_warnings(backend: CinderBackend, old: JsonObject | None) -> Iterator[str]:
    if old is None:
        return
    try:
        stored = KIND.parse({**old, "status": None}).spec
    except ValidationError:
        return  # this update repairs an unparseable stored object

    yield from warnings_for(spec_edits(stored, backend.spec), old)
    yield from held_warnings(lost_limits(stored.extra_options or {}, backend.spec).edits, backend.metadata.annotations)


def _check_extra_options(spec: CinderBackendSpec, old: JsonObject | None) -> Iterator[Finding]:
    def check_value(path: str, key: str, value: str) -> Iterator[Finding]:
        section = catalog.driver_section(spec.type)
        stored = is_stored(old, value, "extraOptions", key)
        yield from check_option(catalog.BACKEND_TYPES, path, section, key, value, stored=stored)
        yield from _option_warnings(path, key, value)

    return check_options(spec.extra_options or {}, partial(options.denial, spec.type), check_value)


def _option_warnings(path: str, key: str, value: str) -> Iterator[str]:
    if catalog.unknown_backend_options([key]):
        hint = catalog.backend_option_hint(key) or "check its spelling"
        yield f"{path}: is not a known backend option, so Cinder ignores it; {hint}"
    if key == "replication_device":
        yield f"{path}: replication needs the files of a second cluster, which the pod does not have"
    if "$" in value:
        yield f"{path}: $ is taken literally and does not refer to another option; write the value in full"


def _cache_warnings(spec: CinderBackendSpec, cinder: JsonObject | None) -> Iterator[str]:
    if spec.image_volume_cache is None or not spec.image_volume_cache.enabled:
        return
    path = "spec.imageVolumeCache.enabled"
    name = spec.cinder_ref.name
    if cinder is None:
        yield f"{path}: the cache stays inactive unless Cinder {name}, which was not found, sets spec.internalTenant"
    elif not value_at(cinder, "spec", "internalTenant"):
        yield f"{path}: the cache stays inactive until Cinder {name} sets spec.internalTenant"


ADMISSION: Final = Admission(
    KIND,
    partial(with_defaults, KIND),
    validate,
    parent=cinder_of,
    meets=overlaps.overlap_keys,
    agrees=overlaps.agreements,
)
