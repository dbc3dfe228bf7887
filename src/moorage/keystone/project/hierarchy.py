"""Find a project's parent, and the writes that Keystone would refuse because of the tree of projects."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from moorage.core.meta import JsonObject
from moorage.core.outcome import Waiting
from moorage.keystone.connection.reference import keystone_key, keystone_type
from moorage.keystone.roles.allowed_parents import why_parent_is_refused
from moorage.openstack.identity.names import folded
from moorage.openstack.identity.projects import Project

from .cloud import Cloud
from .inventory import Inventory
from .services.decide import POLL
from .state import PARENT_NOT_FOUND, ProjectState

_DEFAULT_DEPTH: Final = 5
"""Keystone's `max_project_tree_depth`, which its API does not show."""


async def with_new_parent(state: ProjectState, cloud: Cloud, obj: JsonObject, inventory: Inventory) -> ProjectState:
    """Add the parent of a project that is to be created, or the reason why it cannot be created there."""
    spec = state.resource.spec
    if spec.parent is None or spec.mode == "Adopt" or not state.domain_id or state.terminating:
        return state

    def refused(reason: str, why: str) -> ProjectState:
        return replace(state, parent_fault=Waiting(reason, f"spec.parent: {why}", after=POLL))

    if why := why_parent_is_refused(spec, cloud.ctx.cache.get(keystone_type(obj), keystone_key(obj))):
        return refused("ParentRefused", why)

    parent = await cloud.identity.projects.named(state.domain_id, spec.parent)
    if parent is None:
        why = f"domain {spec.domain_name!r} has no project {spec.parent!r}. Correct the name, or declare that project"
        return refused(PARENT_NOT_FOUND, why)
    if not parent.enabled:
        return refused("ParentDisabled", f"Keystone creates nothing below the disabled project {parent.name!r}")

    inventory.note(parent)
    depth = _depth(parent, inventory) + 1
    if depth > _DEFAULT_DEPTH and all(_depth(project, inventory) < depth for project in inventory.projects):
        fix = "If your cloud's max_project_tree_depth is higher, create this project by hand, and adopt it"
        return refused("ParentRefused", f"Keystone allows {_DEFAULT_DEPTH} levels of projects. {fix}")
    return replace(state, parent=parent)


async def with_own_parent(state: ProjectState, cloud: Cloud, project: Project, inventory: Inventory) -> ProjectState:
    """Add the parent of an existing project, if it is declared or may keep the project from being enabled."""
    declared = state.resource.spec.parent
    has_parent = project.parent_id not in ("", project.domain_id)
    may_be_enabled = not project.enabled and state.resource.spec.enabled is not False
    if state.terminating or not (declared or may_be_enabled):
        return state

    parent = inventory.get(project.parent_id) if has_parent else None
    if has_parent and (parent is None or may_be_enabled or folded(parent.name) != folded(declared or "")):
        parent = await cloud.identity.projects.get(project.parent_id)

    state = replace(state, parent=parent)
    if declared and (parent is None or folded(parent.name) != folded(declared)):
        fix = f"Write parent: {parent.name}" if parent else "Delete the line"
        why = f"spec.parent: {state.label} is not below {declared!r}, and Keystone cannot move a project. {fix}"
        return replace(state, parent_fault=Waiting("ParentDiffers", why, after=POLL))
    return state


def _depth(project: Project, inventory: Inventory) -> int:
    return sum(1 for _ in _lineage(project, inventory))


def _lineage(project: Project | None, inventory: Inventory) -> Iterator[Project]:
    while project is not None:
        yield project
        project = inventory.get(project.parent_id)
