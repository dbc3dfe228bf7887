"""Default and validate a CinderBackupBackend, without connecting to its storage."""

from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from typing import Final

from pydantic import ValidationError

from moorage.cinder import catalog
from moorage.cinder.backend.storage_edits import export_edits, pool_edits, warnings_for
from moorage.cinder.types.backup_backend import KIND, CinderBackupBackendSpec
from moorage.cinder.validation import check_options, check_storage, cinder_of
from moorage.core.edits import Edit
from moorage.core.meta import is_terminating, text_at, value_at
from moorage.openstack.config.options import check_option, is_stored
from moorage.runtime.validation import with_defaults
from moorage.schema.fielderror import invalid
from moorage.schema.review import Admission, Finding, Review, Verdict, to_verdict
from moorage.schema.structural import blocks_rules

from .options import DENIED


def validate(review: Review) -> Verdict:
    structure = KIND.structural.validate({"spec": review.object.get("spec")})
    if blocks_rules(structure):
        return structure
    return structure + to_verdict(_findings(KIND.parse({**review.object, "status": None}).spec, review))


def _findings(spec: CinderBackupBackendSpec, review: Review) -> Iterator[Finding]:
    def check_value(path: str, key: str, value: str) -> Iterator[Finding]:
        stored = is_stored(review.old, value, "extraOptions", key)
        yield from check_option(catalog.BACKEND_TYPES, path, "DEFAULT", key, value, stored=stored)
        if catalog.is_in_no_release("DEFAULT", key):
            yield f"{path}: is not an option of the [DEFAULT] section, so Cinder ignores it; check its spelling"

    yield from check_storage(spec.type, spec.nfs, spec.rbd)
    yield from check_options(spec.extra_options or {}, lambda key: DENIED.get(key.lower()), check_value)
    yield from _other_targets(spec.cinder_ref.name, review)
    if review.old is not None:
        with suppress(ValidationError):  # this update repairs an unparseable stored object
            yield from warnings_for(_edits(KIND.parse({**review.old, "status": None}).spec, spec), review.old)


def _other_targets(cinder: str, review: Review) -> Iterator[Finding]:
    path = "spec.cinderRef.name"
    for other in review.siblings:
        if text_at(other, "spec", "cinderRef", "name") == cinder and not is_terminating(other):
            name = other["metadata"]["name"]
            yield invalid(path, cinder, f"already has CinderBackupBackend {name}; edit or delete that one")
    # Only a warning, so that one apply can disable the block and add this resource in any order.
    if value_at(review.parent, "spec", "backup", "enabled"):
        yield f"{path}: this target stays unused until Cinder {cinder} sets spec.backup.enabled to false"


def _edits(old: CinderBackupBackendSpec, new: CinderBackupBackendSpec) -> Iterator[Edit]:
    if old.nfs and new.nfs:
        yield from export_edits(old.nfs.share, new.nfs.share, "backups")
    if old.rbd and new.rbd:
        yield from pool_edits("spec.rbd", old.rbd, new.rbd, "backups")


ADMISSION: Final = Admission(
    KIND,
    partial(with_defaults, KIND),
    validate,
    parent=cinder_of,
    meets=lambda obj: [text_at(obj, "spec", "cinderRef", "name")],
)
