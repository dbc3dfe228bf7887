"""`make check` finds the pure modules by their names and imports."""

import grimp
import pytest
from tools.pure_modules import ALSO_PURE, MIXED, violations

DECIDE = "moorage.cinder.backend.decide_new"


@pytest.mark.parametrize(
    ("imports", "is_refused"),
    [
        ([(DECIDE, "time")], True),
        ([("moorage.core.new", "moorage.kube.client")], True),
        ([(DECIDE, "moorage.cinder.backend.helper"), ("moorage.cinder.backend.helper", "os")], True),
        ([(DECIDE, MIXED[0]), (MIXED[0], "asyncio")], False),
        ([("moorage.cinder.backend.observe", "asyncio")], False),
        ([("moorage.app.offline.render", "os")], False),
    ],
)
def test_only_a_pure_module_is_refused_io(imports, is_refused):
    graph = grimp.ImportGraph()
    for module in ALSO_PURE:
        graph.add_module(module)
    for importer, imported in imports:
        graph.add_import(importer=importer, imported=imported)

    assert bool(violations(graph)) == is_refused
