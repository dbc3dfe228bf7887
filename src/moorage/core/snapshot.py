"""Base class for observed state that is copied many times per reconcile."""

from __future__ import annotations

from typing import Any, ClassVar, Self


class Snapshot:
    """For frozen dataclasses without slots. `derived` names the cached properties, which a copy recomputes."""

    derived: ClassVar[tuple[str, ...]] = ()
    __dataclass_fields__: ClassVar[dict[str, Any]]

    def after(self, **changes: Any) -> Self:
        """Like `dataclasses.replace`, but much faster."""
        assert changes.keys() <= self.__dataclass_fields__.keys()
        copy, fields = object.__new__(type(self)), self.__dict__ | changes
        for name in self.derived:
            fields.pop(name, None)
        object.__setattr__(copy, "__dict__", fields)
        return copy
