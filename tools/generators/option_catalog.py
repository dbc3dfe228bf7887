"""Write a service's `catalogue.json`, `option_types.json` and `policy_names.json`: its options and policy rules.

Run it with the interpreter of an environment that holds the service, not with Moorage's:

    python tools/generators/option_catalog.py keystone    # after: pip install keystone==30.0.0
    python tools/generators/option_catalog.py cinder      # after: pip install cinder==29.0.0 google-api-python-client

A run replaces only the options of the installed version, and adds its rules to those of the others.
"""

import argparse
import json
from collections.abc import Iterator
from importlib import import_module
from importlib.metadata import version
from pathlib import Path
from typing import Any

import json_lines
from keystoneauth1 import loading  # from the service's environment
from oslo_config import generator, types

SOURCE = Path(__file__).parents[2] / "src" / "moorage"
FOLDERS = {"keystone": SOURCE / "keystone" / "service", "cinder": SOURCE / "cinder"}
POLICY_MODULES = {"keystone": "keystone.common.policies", "cinder": "cinder.policies"}
COMMON = ["oslo.concurrency", "oslo.db", "oslo.log", "oslo.messaging", "oslo.middleware", "oslo.policy", "osprofiler"]
KEYSTONE = ["keystone", "oslo.cache", *COMMON]
CINDER = [
    "cinder", "castellan.config", "keystonemiddleware.audit", "keystonemiddleware.auth_token", "os_brick", "oslo.config",
    "oslo.privsep", "oslo.reports", "oslo.service.periodic_task", "oslo.service.service", "oslo.service.sslutils",
    "oslo.versionedobjects", *COMMON,
]  # fmt: skip
AUTH_PLUGINS = ["password", "v3password", "v3applicationcredential"]
PRIVSEP_CONTEXTS = ["cinder_sys_admin", "privsep_osbrick"]
DRIVER_MODULES = {"nfs": ["drivers.nfs", "drivers.remotefs"], "rbd": ["drivers.rbd"]}


Options = dict[str, list[Any]]
"""Option definitions by section."""


def options(namespaces: list[str]) -> Options:
    found: Options = {}
    for _, groups in generator._list_opts(namespaces):
        for group, opts in groups:
            found.setdefault(str(getattr(group, "name", group) or "DEFAULT"), []).extend(opts)
    return {section: opts for section, opts in found.items() if opts}


def cinder_options() -> Options:
    """Add the options that are only registered at run time: those of privsep contexts and authentication plugins."""
    found = options(CINDER)
    for section in PRIVSEP_CONTEXTS:
        found.setdefault(section, []).extend(found["privsep"])
    plugin_opts = [opt for plugin in AUTH_PLUGINS for opt in loading.get_auth_plugin_conf_options(plugin)]
    # Cinder's sample leaves out the auth_type of [service_user].
    found["service_user"] += loading.get_auth_common_conf_options()
    for opts in found.values():
        if any(opt.dest == "auth_section" for opt in opts):
            opts.extend(plugin_opts)
    return found


def driver_options(found: Options) -> Options:
    """Return the options that each driver registers in its backend's section, as the sections `backend:DRIVER`."""
    result: Options = {}
    for driver, modules in DRIVER_MODULES.items():
        members = [vars(import_module(f"cinder.volume.{name}")).values() for name in ("driver", "manager", *modules)]
        own = {id(opt) for values in members for value in values if isinstance(value, list) for opt in value}
        result[f"backend:{driver}"] = [opt for opt in found["backend_defaults"] + found["backend"] if id(opt) in own]
    return result


def spellings(section: str, opt: Any) -> Iterator[tuple[str, str]]:
    """Yield each section and name under which oslo.config reads an option."""
    yield section, opt.dest
    for old in opt.deprecated_opts:
        yield old.group or section, old.name or opt.dest


def names(found: Options) -> dict[str, set[str]]:
    """Return the option names by section, including deprecated names in the same section."""
    return {
        section: {name.replace("-", "_") for opt in opts for group, name in spellings(section, opt) if group == section}
        for section, opts in found.items()
    }


def option_types(found: Options) -> dict[str, dict[str, list[dict[str, Any]]]]:
    """Return the types of the options that restrict their values. Drivers may define one name with different types."""
    known: dict[tuple[str, str], list[dict[str, Any]]] = {}
    for section, opts in found.items():
        for opt in opts:
            for group, name in spellings(section, opt):
                known.setdefault((group if group == "DEFAULT" else group.lower(), name), []).append(describe(opt.type))
    result: dict[str, dict[str, list[dict[str, Any]]]] = {}
    for (section, name), forms in known.items():
        if all(forms):
            distinct = {json.dumps(form, sort_keys=True): form for form in forms}
            result.setdefault(section, {})[name] = [distinct[key] for key in sorted(distinct)]
    return result


def describe(type_: Any) -> dict[str, Any]:
    """Describe a type with the fields of `moorage.openstack.config.option_types.OptionType`, or return {} for any text."""
    form: dict[str, Any] = {}
    if isinstance(type_, types.Boolean):
        form = {"kind": "boolean"}
    elif isinstance(type_, types.Number):
        kind = "integer" if type_.num_type is int else "number"
        form = {"kind": kind, "min": type_.min, "max": type_.max, "choices": list(type_.choices or ())}
    elif isinstance(type_, types.String):
        choices = [choice for choice in type_.choices or () if choice is not None]
        limits = {"choices": choices, "max": type_.max_length or None, "pattern": getattr(type_.regex, "pattern", None)}
        if any(limits.values()) and not type_.quotes:
            form = {"kind": "text", **limits, "ignore_case": type_.ignore_case or None}
    elif isinstance(type_, types.List):
        if (item := describe(type_.item_type)) or type_.bounds:
            form = {"kind": "list", "item": item or None, "bounds": type_.bounds or None}
    elif isinstance(type_, types.Dict):
        if getattr(type_, "key_value_separator", ":") == ":":
            form = {"kind": "dict", "item": describe(type_.value_type) or None, "bounds": type_.bounds or None}
    elif isinstance(type_, types.URI):
        form = {"kind": "uri", "choices": list(type_.schemes or ())}
    elif isinstance(type_, types.IPAddress):
        form = {"kind": "ip"}
    elif type(type_) is types.HostAddress:
        form = {"kind": "host"}
    return {name: value for name, value in form.items() if value is not None and value != []}


def write(path: Path, content: dict[str, Any]) -> None:
    stored = json.loads(path.read_text()) if path.exists() else {}
    path.write_text(json_lines.dumps(stored | content, depth=3))


def add_policy_names(service: str) -> None:
    """Include the former names of rules, which oslo.policy still follows."""
    rules = list(import_module(POLICY_MODULES[service]).list_rules())
    found = {rule.name for rule in rules} | {rule.deprecated_rule.name for rule in rules if rule.deprecated_rule}

    path = FOLDERS[service] / "policy_names.json"
    stored = json.loads(path.read_text()) if path.exists() else []
    path.write_text(json_lines.dumps(sorted({*stored, *found})))


def main() -> None:
    parser = argparse.ArgumentParser(description="Write a service's option catalog.")
    parser.add_argument("service", choices=["keystone", "cinder"])
    service = parser.parse_args().service
    major = version(service).partition(".")[0]
    folder = FOLDERS[service]
    add_policy_names(service)

    if service == "keystone":
        found = options(KEYSTONE)
        write(folder / "catalogue.json", {major: names(found)})
    else:
        found = cinder_options()
        write(folder / "catalogue.json", {version(service): names(found)})
        found |= driver_options(found)
    write(folder / "option_types.json", {major: option_types(found)})


if __name__ == "__main__":
    main()
