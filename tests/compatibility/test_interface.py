"""Everything in the recorded interface of each release still exists."""

import importlib
import sys

import pytest
from tests.compatibility.interface import CATEGORIES, recorded
from tests.compatibility.releases import RELEASES
from tests.compatibility.signatures import signatures
from tests.real.environments import ROOT

from moorage.compat import MOVED_MODULES

REMOVED = {"crd Cinder.spec.delegation.resolveTokens"}
"""Each of these has an upgrade step in the changelog."""


def released(category):
    lines = {line for release in RELEASES for line in recorded("interface", release) if line.split()[0] == category}
    assert lines
    return lines


@pytest.mark.parametrize("category", CATEGORIES)
def test_released_names_remain(category):
    assert released(category) - set(CATEGORIES[category]()) <= REMOVED


@pytest.mark.parametrize("line", sorted(REMOVED))
def test_removed_name_is_in_the_changelog(line):
    assert line.rpartition(".")[2] in (ROOT / "CHANGELOG.md").read_text()


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_python_names_remain():
    names = [line.split()[1:] for line in released("py")]
    assert [(module, name) for module, name in names if not hasattr(importlib.import_module(module), name)] == []


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
@pytest.mark.parametrize("release", RELEASES)
def test_members_and_parameters_remain(release):
    present = set(signatures(release, inherited=True))
    present |= {line.replace("=)", ")") for line in present}  # a required parameter may become optional
    assert set(recorded("signatures", release)) - present == set()


@pytest.mark.parametrize("old", MOVED_MODULES)
def test_a_moved_module_warns_and_supports_star_imports(old):
    sys.modules.pop(f"moorage.{old}", None)
    with pytest.warns(DeprecationWarning, match="has moved"):
        module = importlib.import_module(f"moorage.{old}")
    assert all(hasattr(module, name) for name in module.__all__)
    assert {line.split()[2] for line in released("py") if line.split()[1] == module.__name__} <= set(module.__all__)


def test_the_old_reconciler_keeps_its_parameter_and_attribute_names():
    from moorage.runtime.deprecated import Walk

    walk = Walk(room="spec", world="context", tell=print)
    walk.room = "other"
    assert (walk.spec, walk.ctx, walk.record_event) == (walk.room, walk.world, walk.tell) == ("other", "context", print)
