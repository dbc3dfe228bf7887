"""Combine a project's own limits and volume types with the class that the cloud's owner allows it."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from pydantic import TypeAdapter, ValidationError

from moorage.core.digest import json_digest
from moorage.core.meta import JsonObject, value_at
from moorage.core.spelling import did_you_mean
from moorage.keystone.types.project import Allowance, KeystoneProject, Quotas, Service
from moorage.keystone.types.project_policy import QuotaClass

from .state import size_of

CLASS_REFUSED: Final = "QuotaClassRefused"
ABOVE_CLASS: Final = "QuotaAboveClass"
_CLASS: Final = TypeAdapter(QuotaClass)


class Excess(NamedTuple):
    """A line of the project that asks for more than its class has, and that is therefore capped."""

    path: str
    why: str

    def __str__(self) -> str:
        return f"{self.path}: {self.why}"


class Classed(NamedTuple):
    """The result for one project.

    Args:
        allowance: None if the project cannot have its class, so that everything stays as it is.
        refusal: why it cannot.
        below_default: the keys that its class lacks, and that the cloud's default therefore caps.
        revision: identifies all classes, so that one force covers every project.
    """

    allowance: Allowance | None
    refusal: str = ""
    excess: tuple[Excess, ...] = ()
    below_default: Mapping[Service, frozenset[str]] = {}
    revision: str = ""

    @property
    def name(self) -> str:
        return (self.allowance.quota_class or "") if self.allowance else ""


def with_class(project: KeystoneProject, keystone: JsonObject | None) -> Classed:
    spec = project.spec
    listed = value_at(keystone, "spec", "projects", "quotaClasses")
    classes: JsonObject = listed if isinstance(listed, dict) else {}
    if not classes and spec.quota_class is None:
        return Classed(_allowance(None, (spec.quotas or Quotas()).by_service, spec.volume_types or ()))

    name = spec.quota_class or next((name for name in sorted(classes) if value_at(classes[name], "default")), "")
    try:
        chosen = _CLASS.validate_python(classes.get(name))
    except ValidationError:
        hint = did_you_mean(name, classes) or "the cloud's owner lists the classes in spec.projects.quotaClasses"
        return Classed(None, f"spec.quotaClass: {spec.keystone_ref.label} has no class {name or 'by default'}; {hint}")

    if not chosen.default and project.metadata.name not in (chosen.allowed_projects or ()):
        fix = f"the cloud's owner adds {project.metadata.name} to spec.projects.quotaClasses[{name}].allowedProjects"
        return Classed(None, f"spec.quotaClass: class {name!r} is not open to this project. To allow it, {fix}")

    own = (spec.quotas or Quotas()).by_service
    ceilings = (chosen.quotas or Quotas()).by_service
    limits = {service: _lowest(ceilings[service], own[service]) for service in own}
    types = [item for item in chosen.volume_types or () if spec.volume_types is None or item in spec.volume_types]

    below_default = {service: frozenset(own[service].keys() - ceilings[service].keys()) for service in own}
    excess = tuple(_excess(project, name, chosen))
    return Classed(_allowance(name, limits, types), "", excess, below_default, f"classes-{json_digest(classes)[:8]}")


def _lowest(ceilings: dict[str, int], own: dict[str, int]) -> dict[str, int]:
    return ceilings | {key: min(limit, ceilings.get(key, limit), key=size_of) for key, limit in own.items()}


def _allowance(name: str | None, limits: Mapping[Service, dict[str, int]], types: Sequence[str]) -> Allowance:
    quotas = {service: values for service, values in limits.items() if values}
    return Allowance(
        quota_class=name, quotas=Quotas(**quotas) if quotas else None, volume_types=tuple(sorted(types)) or None
    )


def _excess(project: KeystoneProject, name: str, chosen: QuotaClass) -> Iterator[Excess]:
    fix = "Delete the line, or ask the cloud's owner for another class"
    ceilings = (chosen.quotas or Quotas()).by_service

    for service, limits in (project.spec.quotas or Quotas()).by_service.items():
        for key, limit in limits.items():
            if size_of(limit) > size_of(ceiling := ceilings[service].get(key, limit)):
                yield Excess(
                    f"spec.quotas.{service}[{key}]", f"{limit} is above the {ceiling} of class {name!r}. {fix}"
                )

    for index, type_ in enumerate(project.spec.volume_types or ()):
        if type_ not in (chosen.volume_types or ()):
            yield Excess(f"spec.volumeTypes[{index}]", f"class {name!r} lacks the type {type_!r}. {fix}")


def with_allowance(project: KeystoneProject, allowance: Allowance | None) -> KeystoneProject:
    """Return the project as if its file declared exactly this."""
    allowance = allowance or Allowance()
    spec = project.spec.model_copy(update={"quotas": allowance.quotas, "volume_types": allowance.volume_types})
    return project.model_copy(update={"spec": spec})
