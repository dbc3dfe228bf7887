"""RBAC rules that the controller needs for other kinds."""

from typing import Final

from moorage.runtime.install import Access

ACCESS: Final = (Access("", ("secrets",), ("get", "list", "watch")),)
