"""The registry of systems lists every kind, and imports each system only on demand."""

import subprocess
import sys

import pytest

from moorage.app import systems
from moorage.runtime.install import rules


def test_every_kind_is_registered_with_an_admission() -> None:
    kinds = [kind.kind for kind in systems.KINDS]
    assert {
        "Keystone",
        "KeystoneIdentityBackend",
        "Cinder",
        "CinderBackend",
        "PocketIDInstance",
        "PocketIDOIDCClient",
    } <= set(kinds)
    assert [item.kind.kind for item in systems.ADMISSIONS] == kinds
    assert [name for system in systems.SYSTEMS for name in system.folders] == kinds


def test_kind_names_and_short_names_are_unique() -> None:
    """`kubectl get NAME` and `moorage wait NAME` would be ambiguous otherwise."""
    names = [name for kind in systems.KINDS for name in (kind.kind.lower(), kind.plural, *kind.short_names)]
    assert len(names) == len(set(names))


def test_admissions_of_returns_the_requested_kinds() -> None:
    """An unknown name returns all, so that `lint` can suggest a kind."""
    assert [item.kind.kind for item in systems.admissions_of(["PocketIDAPI"])] == ["PocketIDAPI"]
    assert len(systems.admissions_of(["PocketIDApi"])) == len(systems.KINDS)


@pytest.mark.parametrize("module", ["moorage.app.systems", "moorage.keystone", "moorage.pocketid"])
def test_unknown_lazy_attribute_raises_attribute_error(module: str) -> None:
    with pytest.raises(AttributeError, match=f"module '{module}' has no attribute 'NOTHING'"):
        __import__(module, fromlist=["x"]).NOTHING  # noqa: B018


def test_rbac_rules_are_not_repeated() -> None:
    found = rules(systems.KINDS, systems.RULES)
    assert [rule for rule in found if found.count(rule) > 1] == []


def test_importing_the_registry_imports_no_resource_types() -> None:
    code = "import sys, moorage.app.systems; print([name for name in sys.modules if name.endswith('.types')][:9], 'pydantic_core' in sys.modules)"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True, timeout=60)
    assert "moorage." not in done.stdout
    assert done.stdout.strip().endswith("False")
