"""A group of related kinds, such as Keystone's.

Modules load on first use, so `moorage lint` never imports controllers.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from functools import cached_property
from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from moorage.runtime.install import Access
    from moorage.runtime.spec import ControllerSpec
    from moorage.schema.kind import Kind
    from moorage.schema.review import Admission


@dataclass(frozen=True)
class System:
    """A package with one folder per kind. Each folder has `admission`, `controller` and `report` modules.

    Args:
        folders: the folder of each kind, in the order in which kinds are listed and installed.
        access: the module whose ACCESS lists the controllers' RBAC rules.
        types: the module that defines a folder's KIND.
    """

    package: str
    folders: Mapping[str, str]
    access: str
    types: str = "types.{folder}"

    @property
    def name(self) -> str:
        return self.package.rpartition(".")[2]

    @cached_property
    def kinds(self) -> tuple[Kind[Any], ...]:
        return tuple(map(self.kind, self.folders))

    @cached_property
    def admissions(self) -> tuple[Admission, ...]:
        return self.admissions_of(self.folders)

    @cached_property
    def controllers(self) -> tuple[ControllerSpec[Any, Any], ...]:
        return tuple(self.module(kind, "controller").CONTROLLER for kind in self.folders)

    @cached_property
    def rules(self) -> tuple[Access, ...]:
        return tuple(self._import(self.access).ACCESS)

    def kind(self, name: str) -> Kind[Any]:
        """Load only this kind's model."""
        kind: Kind[Any] = self._import(self.types.format(folder=self.folders[name])).KIND
        return kind

    def admissions_of(self, kinds: Collection[str]) -> tuple[Admission, ...]:
        """Load only the admission rules of these kinds. Kinds of other systems are ignored."""
        return tuple(self.module(kind, "admission").ADMISSION for kind in self.folders if kind in kinds)

    def reasons(self, kind: str) -> Mapping[str, Collection[str]]:
        """The possible reasons of each of a kind's conditions."""
        return dict(self.module(kind, "report").REASONS)

    def module(self, kind: str, name: str) -> Any:
        return self._import(f"{self.folders[kind]}.{name}")

    def _import(self, module: str) -> Any:
        return import_module(f"{self.package}.{module}")
