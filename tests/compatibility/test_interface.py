"""Every command, flag, CRD field and exported Python name of release b078949 still exists."""

import importlib
import sys
from pathlib import Path

import click
import pytest
import yaml
from tests.compatibility.signatures import signatures

from moorage.cli import build
from moorage.compat import MOVED_MODULES

RELEASED = Path(__file__).with_name("interface-b078949.txt").read_text().splitlines()
CRDS = Path(__file__).parents[2] / "deploy" / "crds"


def released(category):
    lines = {line for line in RELEASED if line.split()[0] == category}
    assert lines
    return lines


def commands(command, path):
    context = click.Context(command)
    yield path
    for parameter in command.get_params(context):
        yield from (f"{path} {flag}" for flag in (*parameter.opts, *parameter.secondary_opts))
    if isinstance(command, click.Group):
        for name in command.list_commands(context):
            yield from commands(command.get_command(context, name), f"{path} {name}")


def fields(schema, path):
    yield path
    for name, child in schema.get("properties", {}).items():
        yield from fields(child, f"{path}.{name}")
    for key in ("items", "additionalProperties"):
        if isinstance(schema.get(key), dict):
            yield from fields(schema[key], path)


def test_commands_and_flags_remain():
    assert released("cli") - set(commands(build(), "cli")) == set()


def test_crd_fields_remain():
    present = set()
    for path in CRDS.glob("*.yaml"):
        spec = yaml.safe_load(path.read_text())["spec"]
        present.update(fields(spec["versions"][0]["schema"]["openAPIV3Schema"], f"crd {spec['names']['kind']}"))
    assert released("crd") - present == set()


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_python_names_remain():
    names = [line.split()[1:] for line in released("py")]
    assert [(module, name) for module, name in names if not hasattr(importlib.import_module(module), name)] == []


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_members_and_parameters_remain():
    present = set(signatures(inherited=True))
    present |= {line.replace("=)", ")") for line in present}  # a required parameter may become optional
    assert set(Path(__file__).with_name("signatures-b078949.txt").read_text().splitlines()) - present == set()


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
