"""Conventions that hold for every source file."""

from __future__ import annotations

import ast
import re
from importlib.machinery import PathFinder
from pathlib import Path

SOURCE = Path(__file__).parent.parent / "src" / "moorage"
FILES = sorted(SOURCE.rglob("*.py"))


def test_no_file_has_a_name_that_explains_nothing() -> None:
    """The field's words, not leftovers."""
    bad = re.compile(r"(^|_)(utils?|helpers?|common|misc|managers?)(_|\.py$)")
    assert [path.name for path in FILES if bad.search(path.name)] == []


def test_nothing_is_left_to_do() -> None:
    """No promise in a comment takes the place of code."""
    left = re.compile(r"\b(TODO|FIXME|XXX|HACK)\b|NotImplementedError")
    assert [str(path) for path in FILES if left.search(path.read_text())] == []


def test_every_module_says_what_it_is() -> None:
    """A docstring at the top of each file."""
    silent = [str(path.relative_to(SOURCE)) for path in FILES if not ast.get_docstring(ast.parse(path.read_text()))]
    assert silent == []


def test_no_test_package_shadows_an_installed_one():
    """pytest imports a folder with an `__init__.py` by its bare name, so `openstack/` would replace openstacksdk."""
    packages = {path.parent for path in Path(__file__).parent.rglob("__init__.py")}
    specs = [PathFinder.find_spec(path.name) for path in packages if path.parent not in packages]
    assert [spec.name for spec in specs if spec and spec.origin] == []
