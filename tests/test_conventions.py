"""Conventions that hold for every source or test file."""

import ast
import re
import tomllib
from importlib.machinery import PathFinder
from pathlib import Path

SOURCE = Path(__file__).parent.parent / "src" / "moorage"
FILES = sorted(SOURCE.rglob("*.py"))


def test_every_module_has_a_docstring():
    missing = [str(path.relative_to(SOURCE)) for path in FILES if not ast.get_docstring(ast.parse(path.read_text()))]
    assert missing == []


def test_no_test_package_shadows_an_installed_one():
    """pytest imports a folder with an `__init__.py` by its bare name, so `openstack/` would replace openstacksdk."""
    packages = {path.parent for path in Path(__file__).parent.rglob("__init__.py")}
    specs = [PathFinder.find_spec(path.name) for path in packages if path.parent not in packages]
    assert [spec.name for spec in specs if spec and spec.origin] == []


def test_no_test_module_is_imported():
    """Shared fixtures and constants belong in a folder's harness."""
    importers = []
    for path in Path(__file__).parent.rglob("*.py"):
        for line in re.findall(r"(?m)^\s*(?:from|import) .*", path.read_text()):
            if re.search(r"[\s.]test_(?!utils\b)", line):  # aiohttp.test_utils is a library
                importers.append(f"{path}: {line}")
    assert importers == []


def test_only_the_one_function_and_the_commands_read_the_force():
    """Others may name the annotation in a message. `spent_force` only removes it."""
    readers = set()

    for file in FILES:
        if "FORCE_ROLLOUT" not in (text := file.read_text()):
            continue
        nodes = list(ast.walk(ast.parse(text)))
        in_messages = {id(node.value) for node in nodes if isinstance(node, ast.FormattedValue)}
        uses = (node for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load))
        if any(node.id == "FORCE_ROLLOUT" and id(node) not in in_messages for node in uses):
            readers.add(file.relative_to(SOURCE).as_posix())

    outside_commands = {name for name in readers if not name.startswith(("app/", "cli/", "demo/"))}
    assert outside_commands == {"core/holds.py", "core/spent_force.py"}


def test_ruffs_settings_for_single_files_name_existing_files():
    """A moved file would silently lose its setting, such as the older Python that it must support."""
    root = SOURCE.parent.parent
    ruff = tomllib.loads((root / "pyproject.toml").read_text())["tool"]["ruff"]
    patterns = [*ruff["per-file-target-version"], *ruff["lint"]["per-file-ignores"]]

    assert [name for pattern in patterns for name in _alternatives(pattern) if not any(root.glob(name))] == []


def _alternatives(pattern):
    match = re.fullmatch(r"(.*)\{(.*)\}(.*)", pattern)
    return [f"{match[1]}{choice}{match[3]}" for choice in match[2].split(",")] if match else [pattern]
