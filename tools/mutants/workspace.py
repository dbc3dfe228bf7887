"""Run mutmut on one module, in a temporary copy of the checkout."""

import ast
import difflib
import json
import os
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

import libcst as cst

ROOT = Path(__file__).parents[2]
_COPIED = {"src": "src", "packages/moorage-auth/src": "src", "tests": "tests", "docs": "docs", "examples": "examples"}
"""mutmut imports only from `src`."""
_PLUGINS = ("pytest_asyncio.plugin", "pytest_timeout", "time_machine")
"""Each mutant starts pytest anew, so it loads only these."""
_LOCAL_TESTS = "not (e2e or conformance or soak) and (sample or not acceptance)"
"""Every case of a sampled test is included, because each may be the only one for a guard."""
_CAUGHT = {1, 3, 36, -24, 24, 152, 255}
"""The exit codes of a failed test, and of a mutant that never ends."""
_SURVIVED = {0, 33}
"""The exit codes for tests that pass, and for a function that no test calls."""


@dataclass(frozen=True)
class Mutant:
    change: str
    """As `function: old line -> new line`."""
    is_caught: bool


class _WithoutDecorators(cst.CSTTransformer):
    """mutmut skips decorated functions, such as properties. `name = property(name)` has the same effect."""

    def leave_FunctionDef(self, _original: cst.FunctionDef, function: cst.FunctionDef):
        names = [cst.Module([]).code_for_node(item.decorator) for item in function.decorators]
        if len(names) != 1 or names[0] in ("staticmethod", "classmethod"):
            return function

        call = cst.parse_statement(f"{function.name.value} = {names[0]}({function.name.value})")
        return cst.FlattenSentinel([function.with_changes(decorators=[]), call])


def mutants_of(module: str, tests: list[str], functions: list[str], *, workers: int) -> list[Mutant]:
    """`module` is a path under `src`. If `functions` is empty, all of them are mutated."""
    with TemporaryDirectory(prefix="mutants-") as temporary:
        folder = Path(temporary)
        _prepare(folder, Path("src", module), tests)

        command = [sys.executable, str(Path(__file__).with_name("operators.py")), "run", f"--max-children={workers}"]
        command += [f"*[_ǁ]{name}__mutmut_*" for name in functions]
        environment = {**os.environ, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "TMPDIR": temporary}
        run = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)
        if run.returncode:
            raise SystemExit(f"mutmut failed on {module}:\n{run.stdout[-6000:]}{run.stderr[-6000:]}")

        return _results(folder / "mutants/src" / module)


def _prepare(folder: Path, module: Path, tests: list[str]) -> None:
    """mutmut reads the module from `folder`, and runs the tests in `folder/mutants`."""
    tree = folder / "mutants"
    for source, target in _COPIED.items():
        shutil.copytree(ROOT / source, tree / target, dirs_exist_ok=True)
    shutil.copy(ROOT / "pyproject.toml", tree)

    original = cst.parse_module((tree / module).read_text())
    (tree / module).unlink()
    (folder / module).parent.mkdir(parents=True)
    (folder / module).write_text(original.visit(_WithoutDecorators()).code)

    options = ["--assert=plain", "--tb=no", "--override-ini=addopts=", "--import-mode=importlib", "-pno:cacheprovider"]
    options.append("--override-ini=tmp_path_retention_count=100000")  # or two workers race to delete old folders
    settings = {
        "source_paths": [str(module)],
        "pytest_add_cli_args_test_selection": [f"-m={_LOCAL_TESTS}", *tests],
        "pytest_add_cli_args": [*options, *(f"-p{plugin}" for plugin in _PLUGINS)],
        "do_not_mutate_patterns": [r"(?i)\b_?log\.(debug|info|warning|error)\("],
        "timeout_constant": 5,
        "timeout_multiplier": 4,
        "use_git_change_detection": False,
    }
    lines = (
        f"{name} = " + ("\n  ".join(["", *value]) if isinstance(value, list) else str(value))
        for name, value in settings.items()
    )
    (folder / "setup.cfg").write_text("\n".join(["[mutmut]", *lines]))


def _results(mutated: Path) -> list[Mutant]:
    exit_codes = json.loads(Path(f"{mutated}.meta").read_text())["exit_code_by_key"]
    functions = {
        node.name: node
        for node in ast.walk(ast.parse(mutated.read_text()))
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
    }

    found = []
    for key, exit_code in exit_codes.items():
        if exit_code is None:
            continue  # its function was not chosen

        name = key.rpartition(".")[2]
        stem = name.rpartition("__mutmut_")[0]
        change = f"{_plain_name(stem)}: {_difference(functions[f'{stem}__mutmut_orig'], functions[name])}"
        if exit_code not in _CAUGHT | _SURVIVED:
            raise SystemExit(f"the tests ended with exit code {exit_code} for {change}")

        found.append(Mutant(change, exit_code in _CAUGHT))

    return found


def _plain_name(mangled: str) -> str:
    """mutmut writes `x_function` and `xǁClassǁmethod`."""
    return mangled[2:].replace("ǁ", ".")


def _difference(original: ast.AST, mutant: ast.AST) -> str:
    """Compare the unparsed code, so that a record of an equivalent mutant outlasts reformatting."""
    old, new = (ast.unparse(function).replace(function.name, "", 1).splitlines() for function in (original, mutant))
    changed = [line for line in difflib.unified_diff(old, new, n=0) if not line.startswith(("---", "+++"))]

    removed, added = (" ".join(line[1:].strip() for line in changed if line[0] == sign) for sign in "-+")
    return f"{removed} -> {added}"
