"""CPU time of `moorage lint` for 10,000 documents of one kind in one namespace, compared with 1,000.

Each run is a whole process that reads one YAML file. All documents are valid and share their Keystone, Cinder or instance.
The RBD backends also share their Ceph user and key. Documents that cause a warning about each other are compared in pairs, such as
RBD backends with the same user and different keys.
"""

import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import yaml

from bench.cli.startup import cached_environment, timed
from bench.harness.plan import Plan
from bench.harness.table import Row, paired, spread

GOAL = 12
EXAMPLES = Path(__file__).parents[2] / "examples"


def _distinguish_provider(spec: dict[str, Any], name: str) -> None:
    spec["domain"]["name"] = name
    spec["oidc"]["issuer"] = issuer = f"https://{name}.example.com"
    spec["mappings"][0]["remote"][-1]["anyOneOf"] = [issuer]
    del spec["oidc"]["oauth2Introspection"], spec["oidc"]["endpoints"]


KINDS: dict[str, tuple[str, Callable[[dict[str, Any], str], None]]] = {
    "LDAP backends": ("keystone-ldap/30-backend.yaml", lambda spec, name: spec["domain"].update(name=name)),
    "OIDC backends": ("keystone-oidc/30-backend.yaml", _distinguish_provider),
    "RBD backends": ("cinder-backends/rbd.yaml", lambda spec, name: spec["rbd"].update(pool=name)),
    "Pocket-ID clients": ("pocketid-client/40-client.yaml", lambda spec, name: spec.update(name=name)),
}
"""An example of each kind, and the edit that keeps its copies from conflicting."""


def measure(plan: Plan) -> list[Row]:
    environment = cached_environment(plan.folder)
    few = max(1, round(1000 * plan.scale))
    rows = []
    for title in KINDS:
        commands = [_command(title, count, plan.folder) for count in (1, few, 10 * few)]
        timed(commands.pop(0), environment)  # writes bytecode
        pairs = [[timed(command, environment)[1] for command in commands] for _ in range(plan.long_repetitions)]
        small, large = (spread([pair[at] for pair in pairs], "ms") for at in (0, 1))
        ratio = paired(large.samples, small.samples)
        label = f"moorage lint of {10 * few} {title} in one namespace against {few}, CPU"
        raw = {f"{few} documents": small, f"{10 * few} documents": large}
        rows.append(Row(label, *ratio.sides("ms"), str(ratio), f"<= {GOAL} x", ratio.at_most(GOAL), raw))
    return rows


def _command(title: str, count: int, folder: Path) -> tuple[str, ...]:
    example, distinguish = KINDS[title]
    obj = yaml.safe_load((EXAMPLES / example).read_text())
    obj["metadata"]["name"] = "the-name"
    distinguish(obj["spec"], "the-name")
    text, file = yaml.safe_dump(obj), folder / f"{count}.yaml"
    file.write_text("---\n".join(text.replace("the-name", f"n{number}") for number in range(count)))
    return (sys.executable, "-m", "moorage.cli", "lint", str(file))
