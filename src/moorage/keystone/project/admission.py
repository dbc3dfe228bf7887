"""Default and validate a KeystoneProject, without connecting to its Keystone."""

from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from pydantic import ValidationError

from moorage.core.invisible import has_invisible
from moorage.core.meta import JsonObject, key_of, text_at
from moorage.core.spelling import did_you_mean
from moorage.keystone.connection.reference import keystone_id, keystone_reference
from moorage.keystone.roles.allowed_roles import AllowedRoles, is_cloud_wide
from moorage.keystone.roles.project_roles import declared_groups
from moorage.keystone.types.project import KIND, MAX_NAME_LENGTH, KeystoneProject, Quotas, Spec
from moorage.openstack.identity.administrators import RESERVED_PROJECTS
from moorage.openstack.identity.names import folded
from moorage.runtime.validation import validate_model, with_defaults
from moorage.schema.fielderror import FieldError, duplicate, forbidden, invalid, required
from moorage.schema.review import Admission, Finding, LateRefusal, Remark, Review, Verdict

from .edits import edit_warnings
from .services.admission import check_quotas

_MAX_CHARACTER: Final = "\uffff"
"""Keystone's tables in MySQL store at most three bytes per character."""


def default(obj: JsonObject) -> JsonObject:
    return with_defaults(KIND, obj)


def validate(review: Review) -> Verdict:
    return validate_model(
        KIND,
        review,
        lambda project: [
            *_check_name(project),
            *_check_unique(review),
            *_check_deletion(project.spec),
            *_check_groups(project.spec),
            *_check_roles(project.spec, review),
            *check_quotas(project.spec.quotas or Quotas()),
            *_check_volume_types(project.spec),
            *_check_edit(review, project),
        ],
    )


def _check_text(path: str, text: str) -> Iterator[FieldError]:
    if not text or text != text.strip() or has_invisible(text):
        yield invalid(path, text, "must not be empty, start or end with a space, or have an invisible character")
    elif max(text) > _MAX_CHARACTER:
        yield invalid(path, text, "has a character that OpenStack cannot store, such as an emoji; remove it")


def _check_name(project: KeystoneProject) -> Iterator[FieldError]:
    name = project.project_name
    path = "spec.name" if project.spec.name else "metadata.name"

    yield from _check_text(path, name)
    yield from _check_text("spec.domainName", project.spec.domain_name)
    if max(project.spec.description or " ") > _MAX_CHARACTER:
        yield forbidden("spec.description", "has a character that Keystone cannot store, such as an emoji; remove it")

    if len(name) > MAX_NAME_LENGTH:
        yield required("spec.name", f"a project's name has at most {MAX_NAME_LENGTH} characters, so set a shorter one")
    if folded(name) in RESERVED_PROJECTS:
        yield invalid(path, name, "is the name of the administrator's or the services' project; choose another")


def _place(project: JsonObject) -> list[str]:
    """Identify the project that a resource declares. MariaDB ignores the letter case and the accents of names."""
    name = text_at(project, "spec", "name") or text_at(project, "metadata", "name")
    return [folded(f"{keystone_id(project)}/{text_at(project, 'spec', 'domainName')}/{name}")]


def _check_unique(review: Review) -> Iterator[FieldError]:
    own = review.object
    for other in review.siblings:
        if key_of(other).name != key_of(own).name and _place(other) == _place(own):
            why = (
                f"KeystoneProject {key_of(other).name} already declares this project; edit that, or choose another"
                " name. To replace that resource, remove it first, and add this one with mode: Adopt in a later change"
            )
            yield forbidden("spec.name", why)


def _check_edit(review: Review, project: KeystoneProject) -> Iterator[str]:
    with suppress(ValidationError):  # a stored object may violate the schema
        yield from edit_warnings(KIND.parse(review.old), project) if review.old else ()


def _check_deletion(spec: Spec) -> Iterator[FieldError]:
    if spec.mode == "Adopt" and spec.deletion_policy == "Delete":
        yield forbidden("spec.deletionPolicy", "an adopted project is never deleted; remove this field")


def _check_groups(spec: Spec) -> Iterator[FieldError]:
    seen = set()
    for index, group in enumerate(spec.groups or ()):
        path = f"spec.groups[{index}].name"
        yield from _check_text(path, group.name)

        if (group.backend_ref.name, group.name.casefold()) in seen:
            yield duplicate(path, group.name, "merge the two entries")
        seen.add((group.backend_ref.name, group.name.casefold()))


def _roles(project: JsonObject | None) -> Iterator[tuple[str, tuple[str, str, str]]]:
    """Yield the path of each role, with the names of its backend, its group and itself."""
    for index, group in enumerate(declared_groups(project) if project else ()):
        for position, role in enumerate(group.roles):
            yield f"spec.groups[{index}].roles[{position}]", (group.backend_ref.name, group.name, role)


def _check_roles(spec: Spec, review: Review) -> Iterator[Finding]:
    allowed = AllowedRoles.of(review.parent)
    stored = {entry for _, entry in _roles(review.old)}

    for path, entry in _roles(review.object):
        role = entry[-1]
        if errors := [*_check_text(path, role)]:
            yield from errors
        elif is_cloud_wide(role):
            why = f"role {role} reaches beyond this project. Use manager or member, or a backend's spec.groups"
            yield forbidden(path, why)
        elif not allowed.allows(role) and entry not in stored:
            hint = did_you_mean(role, allowed.names)
            why = f"role {role!r} is unknown; {hint}" if hint else allowed.refusal(role, spec.keystone_ref.label)
            kind = Remark if review.parent is None else LateRefusal  # the Keystone may be in another folder
            yield kind(f"{path}: {why}")


def _check_volume_types(spec: Spec) -> Iterator[FieldError]:
    for index, name in enumerate(spec.volume_types or ()):
        yield from _check_text(f"spec.volumeTypes[{index}]", name)


ADMISSION: Final = Admission(KIND, default, validate, parent=keystone_reference, meets=_place)
