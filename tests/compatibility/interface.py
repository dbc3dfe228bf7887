"""List the interface of this checkout, one name per line. To record a release, write it to `interface.txt`."""

import importlib
import json
import re
import tomllib
from pathlib import Path

import click
import yaml
from prometheus_client import generate_latest

from moorage.app.systems import CONTROLLERS  # noqa: F401  registers their metrics
from moorage.cinder.audit import findings as cinder_findings
from moorage.cli import build
from moorage.delegation import metrics as delegation_metrics
from moorage.delegation.api.routes import API, MONITORING
from moorage.delegation.config import section_models
from moorage.keystone.audit import findings as keystone_findings
from moorage.runtime.metrics import Metrics

ROOT = Path(__file__).parents[2]


def recorded():
    """The interface of the last release."""
    return Path(__file__).with_name("interface.txt").read_text().splitlines()


def _flags(command, path):
    context = click.Context(command)
    yield path
    for parameter in command.get_params(context):
        yield from (f"{path} {flag}" for flag in (*parameter.opts, *parameter.secondary_opts) if flag.startswith("-"))
    if isinstance(command, click.Group):
        for name in command.list_commands(context):
            yield from _flags(command.get_command(context, name), f"{path} {name}")


def _fields(schema, path):
    yield path
    for name, child in schema.get("properties", {}).items():
        yield from _fields(child, f"{path}.{name}")
    for key in ("items", "additionalProperties"):
        if isinstance(schema.get(key), dict):
            yield from _fields(schema[key], path)


def audit_ids():
    yield from (f"audit keystone {name}" for name in keystone_findings.KINDS)
    yield from (f"audit cinder {name}" for name in cinder_findings.KINDS)
    yield from (f"audit cinder-repair {action}" for action in cinder_findings.Action)


def commands():
    return _flags(build(), "cli")


def crd_fields():
    for path in (ROOT / "deploy/crds").glob("*.yaml"):
        spec = yaml.safe_load(path.read_text())["spec"]
        yield from _fields(spec["versions"][0]["schema"]["openAPIV3Schema"], f"crd {spec['names']['kind']}")


def chart_values():
    return _fields(json.loads((ROOT / "deploy/values.schema.json").read_text()), "helm values")


def delegation_options():
    for section, model in section_models().items():
        yield from (f"option {section}.{name}" for name in model.model_fields)


def delegation_routes():
    return (f"route {route.method} {route.path}" for route in (*API, *MONITORING))


def metrics():
    exposed = (Metrics().text() + generate_latest(delegation_metrics.REGISTRY)).decode().splitlines()
    return (f"metric {line.split()[2]}" for line in exposed if line.startswith("# TYPE"))


def entry_points():
    groups = tomllib.loads((ROOT / "packages/moorage-auth/pyproject.toml").read_text())["project"]["entry-points"]
    return (f"entry {group} {name}" for group, names in groups.items() for name in names)


def python_names():
    """The names that the manual's examples import."""
    for page in (*ROOT.glob("docs/**/*.md"), *ROOT.glob("packages/*/README.md")):
        for module, names in re.findall(r"^from (moorage\S*) import (\w.*)", page.read_text(), re.MULTILINE):
            exported = vars(importlib.import_module(module))
            yield from (f"py {module} {name}" for name in names.split(", ") if name in exported)


CATEGORIES = {
    "audit": audit_ids,
    "cli": commands,
    "crd": crd_fields,
    "entry": entry_points,
    "helm": chart_values,
    "metric": metrics,
    "option": delegation_options,
    "py": python_names,
    "route": delegation_routes,
}

if __name__ == "__main__":
    print("\n".join(sorted({line for lines in CATEGORIES.values() for line in lines()})))
