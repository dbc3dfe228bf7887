"""Run Argo CD's health scripts in Lua 5.1, the language version of its interpreter."""

import subprocess
from pathlib import Path

PATCH = Path(__file__).parents[3] / "examples" / "argocd" / "health-checks.yaml"
RULE_PREFIX = "resource.customizations.ignoreDifferences."
"""Marks the keys of that patch that hold comparison rules instead of scripts."""

# Argo CD does not open the string, math and io libraries for a script from its ConfigMap.
_RUNNER = """
local script = assert(loadstring({script}))
getmetatable("").__index = nil
setfenv(script, {{ obj = {obj}, ipairs = ipairs, pairs = pairs, table = table }})
local health = script()
io.write(health.status, "\\n", health.message)
"""


def script_key(group, kind):
    return f"resource.customizations.health.{group}_{kind}"


def health(scripts, obj):
    """Return the status and the message that Argo CD would show, given the data of its ConfigMap."""
    script = scripts[script_key(obj["apiVersion"].partition("/")[0], obj["kind"])]
    program = _RUNNER.format(script=_literal(script), obj=_literal(obj))

    done = subprocess.run(["lua5.1", "-"], input=program, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr

    status, _, message = done.stdout.partition("\n")
    return status, message


def _literal(value):
    match value:
        case dict():
            return "{" + ",".join(f"[{_literal(key)}]={_literal(item)}" for key, item in value.items()) + "}"
        case list():
            return "{" + ",".join(map(_literal, value)) + "}"
        case str():
            return '"' + "".join(f"\\{byte:03}" for byte in value.encode()) + '"'
        case None:
            return "nil"
        case _:
            return str(value).lower()
