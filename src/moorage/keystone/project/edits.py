"""Warn about the edits of KeystoneProjects that probably do something other than what their author meant."""

from collections.abc import Iterator, Sequence

from moorage.keystone.roles.project_members import file_roles
from moorage.keystone.types.project import KeystoneProject


def edit_warnings(old: KeystoneProject, new: KeystoneProject) -> Iterator[str]:
    """An empty list and a stated name are deliberate, while a missing one may be a lost line."""
    had_roles = {item.kind for item in file_roles(old.spec)}
    if new.spec.groups is None and "group" in had_roles:
        yield "spec.groups: no role is left, so all members lose their access; if you mean that, write groups: []"
    if new.spec.users is None and "user" in had_roles:
        yield "spec.users: no role is left, so all single users lose their access; if you mean that, write users: []"

    if old.project_name == new.project_name:
        return

    if new.spec.name is None:
        yield (
            f"spec.name: is no longer set, so project {old.project_name!r} is renamed to {new.project_name!r}, which"
            f" breaks each clouds.yaml with the old name; if you mean that, write name: {new.project_name}"
        )
    if new.spec.mode == "Adopt" and old.spec.mode != "Adopt":
        yield (
            f"spec.mode: this resource stands for project {old.project_name!r}, so this edit renames that project, or"
            f" adopts {new.project_name!r} if the status is lost; to adopt another project, add a resource for it"
        )


def replacement_warnings(new: KeystoneProject, removed: Sequence[KeystoneProject]) -> Iterator[str]:
    """Warn if a new resource looks like a removed one whose `metadata.name` was edited to rename the project."""
    if new.spec.mode == "Adopt" or not _roles(new):
        return

    for old in removed:
        if _team(old) == _team(new) and old.project_name != new.project_name:
            yield (
                f"metadata.name: this creates an empty project {new.project_name!r}, and the data stays in"
                f" {old.project_name!r}. To rename that project, keep metadata.name: {old.metadata.name}, and set"
                " spec.name. To replace it, add and remove the resources in separate changes"
            )


def _roles(project: KeystoneProject) -> set[str]:
    return {item.key for item in file_roles(project.spec)}


def _team(project: KeystoneProject) -> tuple[object, ...]:
    reference = project.spec.keystone_ref
    return project.key.namespace, reference.is_external, reference.name, project.spec.domain_name, _roles(project)
