"""Admission rules for `spec.groups`."""

from collections.abc import Iterator
from typing import Final

from moorage.keystone.types.backend import Spec
from moorage.schema.fielderror import FieldError, duplicate, forbidden, required

_MAX_STORED_SIZE: Final = 1_000_000
"""etcd stores 1.5 MiB per object. The rest is left for the other fields."""
_COPIES: Final = 3
"""The names are in the spec, in `status.accepted` and in `status.applied`."""
_IDS_SIZE: Final = 100
"""The IDs that `status.applied` adds to a group or an assignment."""


def check_record_size(spec: Spec) -> Iterator[FieldError]:
    """Refuse `spec.groups` if the backend would be too large to store with its status record.

    A backend whose status cannot be stored could grant nothing.
    """
    size = 0
    for group in spec.groups or ():
        size += _COPIES * len(group.model_dump_json(by_alias=True, exclude_none=True))
        size += _IDS_SIZE * (1 + len(group.role_assignments or ()) + len(group.extra_role_assignments or ()))

    if size > _MAX_STORED_SIZE:
        why = f"needs about {size} bytes with its record in the status, and at most {_MAX_STORED_SIZE} fit"
        fix = (
            "declare fewer role assignments. Leave out implied roles, or assign some roles with"
            " `openstack role add` and set roleOwnership to Assigned"
        )
        yield forbidden("spec.groups", f"{why}: {fix}")


def check_directory_groups(spec: Spec) -> Iterator[FieldError]:
    if spec.ldap is None or not spec.groups:
        return

    if spec.ldap.groups is None:
        why = "spec.groups names groups of the directory: set treeDN and nameAttribute, so that Keystone finds them"
        yield required("spec.ldap.groups", why)

    spellings: dict[str, str] = {}
    for index, group in enumerate(spec.groups):
        path = f"spec.groups[{index}]"
        if group.description is not None:
            yield forbidden(f"{path}.description", "a group's description comes from the directory: remove the field")

        first = spellings.setdefault(group.name.casefold(), group.name)
        if first != group.name:  # an exact duplicate is refused for every backend type
            yield duplicate(f"{path}.name", group.name, "a directory ignores letter case: merge the two entries")
