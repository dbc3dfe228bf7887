"""The index of reasons is complete, and follows the tables that explain them."""

import ast
import re
from collections.abc import Iterator

import pytest
import yaml
from tests.docs.commands import ROOT
from tools.generators.reference_reasons import NOTES, declared_reasons, index

from moorage.core.health import CHECKS_PASS, NOT_CHECKED
from moorage.core.pause import PAUSED
from moorage.keystone.backend_settings import causes
from moorage.runtime.late_requests import AWAITING_LATE_REQUESTS
from moorage.runtime.reconciler import OUTDATED, UNPARSEABLE
from moorage.runtime.status import NOT_WORKING

SOURCE = ROOT / "src" / "moorage"
TABLE = "# Storage\n\n## It is down\n\n| Reason | Fix |\n|---|---|\n| `PoolFull`, ExportFull (NFS) | Add space |\n"
FOLDERS = ("keystone", "cinder", "pocketid", "openstack", "runtime", "core", "node", "delegation/controller")
POSITIONS = {
    **dict.fromkeys(("Waiting", "Stalled", "Failed", "Pending", "HeldChange", "Warn", "warn", "record_event"), 0),
    **dict.fromkeys(("true", "false", "Event", "ProbeResult"), 1),
    **dict.fromkeys(("Condition", "Check"), 2),
}
"""The position of the reason among each call's arguments."""
INTERNAL = {*causes.PENDING, causes.PROVIDER_GATE, "PodsRead", "PodsUnknown", "MonitorUnreachable"}
"""These pass between the steps of a reconcile, and reach no status."""
QUOTED = {"ErrImagePull"}
"""The kubelet reports these, and Moorage only quotes them in a message."""


def entries() -> list[tuple[str, str]]:
    """Return each reason of the index with its explanation."""
    rows = re.findall(r"(?m)^\| `([\w`, ]+)` \| ([^ |].*) \|$", (ROOT / "docs/reference/reasons.md").read_text())
    return [(name, text) for names, text in rows for name in names.split("`, `")]


def listed() -> set[str]:
    return {name for name, _ in entries()}


def _reason_expressions(node: ast.AST) -> Iterator[ast.expr]:
    match node:
        case ast.Call(func=ast.Name(id=called) | ast.Attribute(attr=called), args=args):
            if called in POSITIONS:
                yield from args[POSITIONS[called] :][:1]

            # Helpers that build a health check take its reason after its result.
            for position, argument in enumerate(args[:-1]):
                if isinstance(argument, ast.Attribute) and ast.unparse(argument.value) == "Result":
                    yield args[position + 1]
        case ast.Assign(targets=[ast.Name(id="reason")], value=value):
            yield value
        case ast.Dict(keys=keys, values=values):
            yield from (value for key, value in zip(keys, values, strict=True) if getattr(key, "value", "") == "reason")


def _values(node: ast.expr | None, constants: dict[str, ast.expr | None]) -> Iterator[str]:
    match node:
        case ast.Constant(value=str(text)) if text.isalnum() and text[0].isupper():
            yield text
        case ast.Name(id=name):
            yield from _values(constants.get(name), {})
        case ast.IfExp(body=body, orelse=orelse):
            yield from _values(body, constants)
            yield from _values(orelse, constants)


@pytest.mark.slow
@pytest.mark.parametrize("folder", FOLDERS)
def test_reasons_in_the_source_are_listed(folder: str) -> None:
    """Health checks, held changes and the node declare no list of their reasons."""
    found = set()
    for path in (SOURCE / folder).rglob("*.py"):
        tree = ast.parse(path.read_text())
        constants = {ast.unparse(node.target): node.value for node in tree.body if isinstance(node, ast.AnnAssign)}
        expressions = [value for node in ast.walk(tree) for value in _reason_expressions(node)]
        found |= {reason for value in expressions for reason in _values(value, constants)}

    assert found
    assert found - INTERNAL - QUOTED - listed() == set()


def test_declared_reasons_are_listed() -> None:
    held = {value for name, value in vars(causes).items() if name.isupper() and isinstance(value, str)}
    common = {AWAITING_LATE_REQUESTS, CHECKS_PASS, NOT_CHECKED, NOT_WORKING, OUTDATED, PAUSED, UNPARSEABLE}
    composed = {f"{part}{state}" for part in ("API", "Scheduler") for state in ("Up", "Down")}
    assert (declared_reasons() | held | common | composed) - INTERNAL - listed() == set()


def test_no_reason_has_two_notes() -> None:
    sections = yaml.compose((ROOT / NOTES).read_text()).value
    keys = [key.value for _, section in sections for key, _ in section.value]
    names = [name for key in keys for name in key.split(", ")]
    assert {name for name in names if names.count(name) > 1} == set()


def test_index_links_to_a_table_on_any_page() -> None:
    text = index({"PoolFull", "ExportFull"}, {"docs/new/storage.md": TABLE}, {})

    section = text.partition("## [Storage: It is down](../new/storage.md#it-is-down)\n")[2]
    assert "| `PoolFull`, `ExportFull` | Add space. |" in section


def test_copied_row_keeps_its_links_and_names_its_other_columns() -> None:
    table = "# Storage\n\n| Reason | Health | Fix |\n|---|---|---|\n| `PoolFull` | Failing | [Add](#a) or [move](b.md#c) |\n"

    text = index(set(), {"docs/new/storage.md": table}, {})

    assert "Health: Failing. [Add](../new/storage.md#a) or [move](../new/b.md#c)." in text


def test_no_entry_is_only_a_link() -> None:
    assert entries()
    assert [name for name, text in entries() if re.fullmatch(r"(See )?\[[^]]*\]\([^)]*\)\.?", text)] == []


def test_a_mention_is_no_explanation() -> None:
    with pytest.raises(SystemExit, match="PoolLost is not explained"):
        index({"PoolLost"}, {"docs/storage.md": TABLE + "| `PoolSlow` | Unlike `PoolLost` |\n"}, {})


def test_note_that_repeats_a_table_is_refused() -> None:
    with pytest.raises(SystemExit, match="PoolFull has a row"):
        index(set(), {"docs/storage.md": TABLE}, {"Storage": {"PoolFull": "Add space."}})
