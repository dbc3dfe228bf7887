"""Default and validate a KeystoneProject, without connecting to its Keystone."""

from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from pydantic import ValidationError

from moorage.core.invisible import has_invisible
from moorage.core.meta import JsonObject, key_of
from moorage.core.spelling import did_you_mean
from moorage.keystone.connection.reference import keystone_reference
from moorage.keystone.roles.allowed_parents import why_parent_is_refused
from moorage.keystone.roles.allowed_roles import AllowedRoles, is_cloud_wide
from moorage.keystone.roles.expiry import Term, check_terms
from moorage.keystone.roles.project_members import file_roles
from moorage.keystone.types.project import (
    KIND,
    MAX_NAME_LENGTH,
    KeystoneProject,
    ProjectGroup,
    ProjectUser,
    Quotas,
    Spec,
)
from moorage.openstack.identity.administrators import RESERVED_PROJECTS
from moorage.openstack.identity.names import folded
from moorage.runtime.validation import validate_model, with_defaults
from moorage.schema.fielderror import FieldError, duplicate, forbidden, invalid, required
from moorage.schema.review import Admission, Finding, LateRefusal, Remark, Review, Verdict

from .edits import edit_warnings
from .indices import name_of
from .markers import is_own_tag
from .services.admission import check_quotas
from .services.classes import with_class

_MAX_CHARACTER: Final = "\uffff"
"""Keystone's tables in MySQL store at most three bytes per character."""
_MAX_DIRECT_ROLES: Final = 2000
"""The status records each, and must fit into etcd."""
_MAX_TAG_LENGTH: Final = 255


def default(obj: JsonObject) -> JsonObject:
    return with_defaults(KIND, obj)


def validate(review: Review) -> Verdict:
    old = _stored(review)
    return validate_model(
        KIND,
        review,
        lambda project: [
            *_check_name(project),
            *_check_unique(review),
            *_check_deletion(project.spec),
            *_check_parent(project, old, review.parent),
            *_check_tags(project.spec),
            *_check_members(project.spec),
            *_check_roles(project.spec, old, review.parent),
            *check_terms(_terms(project), _terms(old), review.now),
            *check_quotas(project.spec.quotas or Quotas()),
            *_check_volume_types(project.spec),
            *_check_class(project, old, review.parent),
            *(edit_warnings(old, project) if old else ()),
        ],
    )


def _stored(review: Review) -> KeystoneProject | None:
    with suppress(ValidationError):  # a stored object may violate the schema
        return KIND.parse(review.old) if review.old else None
    return None


def _terms(project: KeystoneProject | None) -> list[Term]:
    return [item.term for item in file_roles(project.spec)] if project else []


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


def _check_unique(review: Review) -> Iterator[FieldError]:
    own = review.object
    for other in review.siblings:
        if key_of(other).name != key_of(own).name and name_of(other) == name_of(own):
            why = (
                f"KeystoneProject {key_of(other).name} already declares this project; edit that, or choose another"
                " name. To replace that resource, remove it first, and add this one with mode: Adopt in a later change"
            )
            yield forbidden("spec.name", why)


def _check_deletion(spec: Spec) -> Iterator[FieldError]:
    if spec.mode == "Adopt" and spec.deletion_policy == "Delete":
        yield forbidden("spec.deletionPolicy", "an adopted project is never deleted; remove this field")


def _check_parent(
    project: KeystoneProject, old: KeystoneProject | None, keystone: JsonObject | None
) -> Iterator[Finding]:
    spec = project.spec
    if spec.parent is None:
        return

    yield from _check_text("spec.parent", spec.parent)
    if folded(spec.parent) == folded(project.project_name):
        yield invalid("spec.parent", spec.parent, "is the project's own name; name another project")

    is_created = spec.mode != "Adopt" and not (old and old.spec.parent == spec.parent)
    if is_created and (why := why_parent_is_refused(spec, keystone)):
        yield _late_refusal(f"spec.parent: {why}", keystone)


def _late_refusal(message: str, keystone: JsonObject | None) -> str:
    if keystone is None:
        return Remark(f"{message}. That resource is not among these files, and may allow it already")
    return LateRefusal(message)


def _check_class(project: KeystoneProject, old: KeystoneProject | None, keystone: JsonObject | None) -> Iterator[str]:
    """A line that the owner's edit has put above the class is only noted, so that it blocks no other edit."""
    classed = with_class(project, keystone)
    if classed.refusal:
        yield _late_refusal(classed.refusal, keystone)

    stored = with_class(old, keystone).excess if old else ()
    yield from (Remark(item) if item in stored else LateRefusal(item) for item in classed.excess)


def _check_tags(spec: Spec) -> Iterator[FieldError]:
    seen = set()
    for index, tag in enumerate(spec.tags or ()):
        path = f"spec.tags[{index}]"
        yield from _check_text(path, tag)

        if is_own_tag(tag):
            yield forbidden(path, "the tags that start with moorage: record who owns the project; choose another")
        if len(tag) > _MAX_TAG_LENGTH or "," in tag or "/" in tag:
            yield invalid(path, tag, f"a tag has at most {_MAX_TAG_LENGTH} characters, and no comma or slash")
        if folded(tag) in seen:
            yield duplicate(path, tag, "MariaDB ignores letter case and accents; keep one spelling")
        seen.add(folded(tag))


def _check_members(spec: Spec) -> Iterator[FieldError]:
    """A member may have several entries, if these end at different times and share no role."""
    entries: list[tuple[str, ProjectGroup | ProjectUser, object]] = [
        *((f"spec.groups[{index}]", item, item.backend_ref) for index, item in enumerate(spec.groups or ())),
        *((f"spec.users[{index}]", item, "user") for index, item in enumerate(spec.users or ())),
    ]
    earlier: dict[object, list[ProjectGroup | ProjectUser]] = defaultdict(list)
    for path, entry, source in entries:
        yield from _check_text(f"{path}.name", entry.name)
        yield from _check_text(f"{path}.domainName", entry.domain_name) if entry.domain_name else ()

        same = earlier[source, folded(entry.domain_name or ""), entry.name.casefold()]
        if any(other.expires_at == entry.expires_at or set(other.roles) & set(entry.roles) for other in same):
            yield duplicate(f"{path}.name", entry.name, "merge the two entries")
        same.append(entry)

    direct = sum(not item.backend for item in file_roles(spec))
    if direct > _MAX_DIRECT_ROLES:
        why = f"gives {direct} roles without a backend, and at most {_MAX_DIRECT_ROLES} fit"
        yield forbidden("spec.users", f"{why}; leave out implied roles, or use a group")


def _check_roles(spec: Spec, old: KeystoneProject | None, keystone: JsonObject | None) -> Iterator[Finding]:
    allowed = AllowedRoles.of(keystone)
    stored = {item.key for item in file_roles(old.spec)} if old else set()

    for item in file_roles(spec):
        role = item.role
        if errors := [*_check_text(item.role_path, role)]:
            yield from errors
        elif is_cloud_wide(role):
            why = f"role {role} reaches beyond this project. Use manager or member, or a backend's spec.groups"
            yield forbidden(item.role_path, why)
        elif not allowed.allows(role) and item.key not in stored:
            hint = did_you_mean(role, allowed.names)
            why = f"role {role!r} is unknown; {hint}" if hint else allowed.refusal(role, spec.keystone_ref.label)
            yield _late_refusal(f"{item.role_path}: {why}", keystone)


def _check_volume_types(spec: Spec) -> Iterator[FieldError]:
    for index, name in enumerate(spec.volume_types or ()):
        yield from _check_text(f"spec.volumeTypes[{index}]", name)


ADMISSION: Final = Admission(KIND, default, validate, parent=keystone_reference, meets=lambda obj: [name_of(obj)])
