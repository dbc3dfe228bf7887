"""Write a run's results: the figures that size a deployment to docs/benchmarks.md, and every goal to bench/results.md."""

import sys
import tempfile
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from pathlib import Path

from bench.delegation import sizing
from bench.harness import machine
from bench.harness.table import Row, markdown

ROOT = Path(__file__).parents[2]
SECTIONS = {
    "Sizing memory": (
        "RSS is resident memory. `moorage up` is compared with kube-apiserver."
        " Each other command is compared with its own run on a tenth of the input.",
        {
            "memory": ["RSS"],
            "cinder": ["peak RSS"],
            "delegation": ["RSS with"],
            "workloads": ["RSS"],
            "width": ["role assignments against 5000, peak RSS"],
            "directory": ["peak RSS"],
        },
    ),
    "Sizing a delegation service": (sizing.EXAMPLE, {"delegation": [sizing.PREFIX]}),
    "Keystone": (
        "The minimal kopf operator only creates each domain and reports it. The full one also probes the directory and\n"
        "looks up a user, as Moorage does. CPU time counts until the operator is idle. The baseline of a token is a path without login.",
        {
            "converge": ["backends Ready"],
            "federation": ["with Keystone"],
        },
    ),
    "Projects": (
        "The baseline is OpenTofu with its OpenStack provider, on the same Keystone, OpenLDAP and Cinder. Each project has two groups.",
        {"projects": ["against OpenTofu"]},
    ),
    "Access review": (
        "The baseline is `openstack role assignment list --effective --names`, on the same Keystone and OpenLDAP. It leaves out mapped\n"
        "groups and credentials. A baseline that Keystone refuses, or that is stopped at twice the review's time, has no ratio.",
        {"review": ["keystone review"]},
    ),
    "Cinder": (
        "Half of the backends are NFS and half RBD. The baseline is Moorage with a tenth as many.",
        {"cinder": ["operator CPU"]},
    ),
    "Pocket-ID": (
        "The minimal kopf operator only creates and updates clients, and is also the baseline on kube-apiserver. The full one also\n"
        "looks for existing clients and watches their Secrets, as Moorage does. Pocket-ID is simulated.",
        {"pocketid": ["per CPU-second"], "resync": [": CPU"], "scale": ["2500 OIDC clients"]},
    ),
    "Pocket-ID, against an operator in Go": (
        "The baseline is a small operator on controller-runtime, which does the work of the full kopf operator on kube-apiserver. It has\n"
        "that library's defaults, including one worker. The second group of rows gives it as many workers as Moorage has. Lower is better.\n"
        "After an edit, Moorage reads the client before and after it writes, which the baseline omits. CPU is the share of a core during the edits.",
        {"go_operator": ["OIDC clients"]},
    ),
    "Delegation": (
        "Keystone has one worker and is the limit of every row that uses it. Every token is audited durably.",
        {
            "delegation": [
                "trust tokens, 32",
                "trust tokens, one",
                "by the facade",
                "against Hydra",
            ],
            "workloads": ["workload logins"],
            "filter": ["the filter"],
            "revocation": ["API workers poll", "an API refuses"],
            "isolation": ["valid logins", "service hangs"],
            "heat": ["Heat scale-up, against"],
        },
    ),
    "One machine": (
        "The baseline is kube-apiserver with etcd.",
        {"store": ["over TLS, 64 writers"]},
    ),
}
"""Each section's introduction, and its rows as parts of their labels, by benchmark."""


def write(results: Mapping[str, Sequence[Row]]) -> list[Path]:
    """Write both pages, and return their paths."""
    sections = [_section(title, text, _select(results, parts)) for title, (text, parts) in SECTIONS.items()]
    pages = {ROOT / "docs/benchmarks.md": _manual_page(sections), ROOT / "bench/results.md": _all_results(results)}
    for path, text in pages.items():
        path.write_text(text)
    return list(pages)


def _select(results: Mapping[str, Sequence[Row]], parts: Mapping[str, Sequence[str]]) -> list[Row]:
    selected = []
    for name, wanted in parts.items():
        selected += [row for row in results.get(name, ()) if any(part in row.label for part in wanted)]
    return selected


def _section(title: str, introduction: str, rows: Sequence[Row]) -> str:
    table = sizing.table(rows) if introduction == sizing.EXAMPLE else markdown(rows, with_goals=False)
    return f"## {title}\n\n{introduction}\n\n{table}\n\n" if rows else ""


def _manual_page(sections: Sequence[str]) -> str:
    facts = "\n".join(f"- {line}" for line in machine.facts(Path(tempfile.gettempdir())))
    command = " ".join(["python -m bench", *sys.argv[1:]]) if sys.argv[1:] else "make bench"
    return f"""# Benchmarks

Use these figures to size a deployment. For Keystone's and Cinder's own pods, see [Size pods](reference/pods.md).

{"".join(sections)}## Method

All figures come from one run of `{command}` on {datetime.now(UTC):%Y-%m-%d}. Both sides of a comparison ran in turn on the same machine,
which also generated the load. Each ratio is the median of the pairs, and its row shows that pair's figures. The range after it holds
the middle half of the pairs, or all of them if there are fewer than five. A difference counts only if that range excludes 1, so a single
pair cannot show one. Other figures are medians. On a virtual machine, a rate can vary severalfold between repetitions, so rely on the ratios.

{facts}

The run's [goals and other figures](../bench/results.md), each benchmark's method and the profiles of missed goals are in [`bench/`](../bench/README.md).
"""


def system_of(benchmark: str) -> str:
    """Return the folder that has the benchmark's module."""
    [module] = (ROOT / "bench").glob(f"*/{benchmark}.py")
    return module.parent.name


def _all_results(results: Mapping[str, Sequence[Row]]) -> str:
    tables = []
    for name, rows in results.items():
        if measured := [row for row in rows if not row.label.startswith(sizing.PREFIX)]:
            tables.append(f"## [{name}]({system_of(name)}/{name}.py)\n\n{markdown(measured)}\n")

    introduction = "These figures come from the same run as the [benchmarks](../docs/benchmarks.md) in the manual.\n"
    return "\n".join(["# Results and goals\n", introduction, *tables])
