"""`python -m bench [benchmark ...]`: run benchmarks and print a table. A full run also writes docs/benchmarks.md."""

import argparse
import pickle
import shutil
import signal
import sys
import tempfile
import time
import traceback
from dataclasses import replace
from importlib import import_module
from pathlib import Path

from bench.harness import commits, report
from bench.harness.plan import Plan
from bench.harness.table import Row, plain, ranges

BENCHMARKS = {
    "requests": "requests for each converged backend, and in a steady reconcile",
    "converge": "backends Ready per CPU-second, against two kopf operators",
    "pocketid": "OIDC clients Ready per CPU-second, against two kopf operators",
    "go_operator": "time until 1,000 OIDC clients are Ready, edit to Ready, CPU and memory, against controller-runtime",
    "resync": "CPU, requests and writes in one minute with OIDC clients that are already Ready",
    "cinder": "writes, CPU and memory of the operator with 50 and 500 volume backends",
    "steady": "CPU and memory of the operator while nothing changes",
    "scale": "edit to Ready, CPU and memory with 250 and 2,500 OIDC clients on kube-apiserver, against kopf",
    "unrelated": "operator memory added by 5,000 unrelated Secrets on kube-apiserver",
    "store": "durable creates, writes per sync, watchers, start-up time",
    "memory": "resident memory, idle and with 20,000 objects",
    "admission": "reviews per second over TLS",
    "startup": "moorage --help and lint",
    "lint": "CPU of moorage lint for 10,000 documents in one namespace, against 1,000",
    "cinder_audit": "requests, CPU and memory of moorage cinder audit with 100,000 volumes, against 10,000",
    "width": "CPU and memory of the commands for Keystone on a large real cloud, against a tenth of it",
    "review": "time and memory of moorage keystone review on a large real cloud, against the openstack command",
    "offboard": "requests of moorage keystone offboard with 10,000 users, against 1,000",
    "keystone_plan": "CPU of moorage plan for 200 backends against 20; its requests with 10,000 users",
    "state": "CPU of moorage apply --state for 500 groups against 50, and without a change against a plan",
    "projects": "time of a plan and a first apply for 50 and 500 projects, against OpenTofu",
    "directory": "LDAP requests and memory of init ldap and explain-login with 10,000 users, against 1,000",
    "ldap_edit": "time from applying a good LDAP edit to the first login, on one machine",
    "render": "CPU to render the sidecar's files for 50 backends",
    "federation": "protected requests through the sidecar, against unprotected ones",
    "delegation": "redemptions against trusts, application credentials and Hydra; validation; 100,000 grants",
    "delegation_width": "CPU and memory of grant list, delegation audit, backup and restore, at 1x and at 10x",
    "workloads": "workload logins against application credentials; 100,000 grants; memory of the agent",
    "filter": "the filter with a warm catalog against validation by Keystone; its cost for a Keystone token",
    "revocation": "CPU of the service while 200 API workers poll; time until an API refuses a revoked token",
    "isolation": "logins beside a revoked workload; the filter with a frozen service",
    "panel": "API requests and time for the Horizon panel's list, with 10 and 10,000 grants",
    "heat": "a scale-up by real Heat under a grant, compared with a trust",
}
"""Benchmark name -> summary. Each is a module in the folder of its system, with a `measure` function."""
SAVED = report.ROOT / ".tools/bench"
"""The results of each benchmark that the latest run completed."""


def main() -> None:
    """Run the selected benchmarks in order."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that child processes are stopped
    args = _arguments()
    plan = Plan(
        Path(),
        args.seconds,
        args.repetitions,
        args.scale,
        args.peer_url,
        args.peer_token,
        args.peer_command,
        args.without_kopf,
    )
    if args.against:
        sys.stdout.write(f"\n{plain(_compare(args.against, args.benchmarks, plan, args.scratch))}\n")
        return

    is_side_of_comparison = bool(args.figures)
    if not (args.resume or is_side_of_comparison):
        shutil.rmtree(SAVED, ignore_errors=True)
    SAVED.mkdir(parents=True, exist_ok=True)

    rows: dict[str, list[Row]] = {}
    failed: list[str] = []
    for name in args.benchmarks or BENCHMARKS:
        try:
            rows[name] = _resume(name, plan, args.scratch) if args.resume else _run(name, plan, args.scratch)
        except Exception:  # noqa: BLE001  the other benchmarks still run
            traceback.print_exc()
            failed.append(name)
    sys.stdout.write(f"\n{plain([row for results in rows.values() for row in results])}\n")
    if failed:
        sys.exit(f"failed: {', '.join(failed)}; docs/benchmarks.md is unchanged. Add --resume to repeat only these")
    if args.figures:
        commits.write_figures(args.figures, [row for results in rows.values() for row in results])
    elif args.write or (not args.benchmarks and args.scale == 1):
        sys.stdout.write(f"\nwritten to {' and '.join(map(str, report.write(rows)))}\n")


def _compare(commit: str, names: list[str], plan: Plan, scratch: str) -> list[Row]:
    """Run the two sources in turn, except in `steady`, which runs both at the same time."""
    in_turn = [name for name in names if name != "steady"]
    rows = commits.compare(commit, in_turn, plan, scratch) if in_turn else []

    if "steady" in names:
        steady = import_module("bench.runtime.steady")
        with tempfile.TemporaryDirectory(prefix="moorage-bench-steady-", dir=scratch or None) as folder:
            rows += steady.compare(replace(plan, folder=Path(folder)), commit, plan.repetitions)
    return rows


def _resume(name: str, plan: Plan, scratch: str) -> list[Row]:
    saved = _saved(name, plan)
    if saved.exists():
        return pickle.loads(saved.read_bytes())
    return _run(name, plan, scratch)


def _saved(name: str, plan: Plan) -> Path:
    return SAVED / f"{name}-{plan.seconds}-{plan.repetitions}-{plan.scale}.pickle"


def _run(name: str, plan: Plan, scratch: str) -> list[Row]:
    folder = Path(tempfile.mkdtemp(prefix=f"moorage-bench-{name}-", dir=scratch or None))
    started = time.monotonic()
    sys.stderr.write(f"{name}: {BENCHMARKS[name]} ...\n")
    try:
        results: list[Row] = import_module(f"bench.{report.system_of(name)}.{name}").measure(
            replace(plan, folder=folder)
        )
    finally:
        shutil.rmtree(folder, ignore_errors=True)

    _saved(name, plan).write_bytes(pickle.dumps(results))
    sys.stderr.write(f"{ranges(results)}\n{name}: {time.monotonic() - started:.0f} s\n\n")
    return results


def _arguments() -> argparse.Namespace:
    lines = "\n".join(f"  {name:10} {text}" for name, text in BENCHMARKS.items())
    parser = argparse.ArgumentParser(
        prog="python -m bench",
        description=f"Benchmarks:\n{lines}",
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    defaults = Plan(Path())
    parser.add_argument("benchmarks", nargs="*", choices=[*BENCHMARKS, []], help="default: all")
    parser.add_argument("--seconds", type=float, default=defaults.seconds, help="length of one run under load")
    parser.add_argument(
        "--repetitions", type=int, default=defaults.repetitions, help="number of alternating runs of each side"
    )
    parser.add_argument("--scale", type=float, default=1.0, help="multiplier for object counts, for a quick run")
    parser.add_argument(
        "--scratch", default="", help="folder on the disk to measure; default: the system's temporary one"
    )
    parser.add_argument("--peer-url", default="", help="URL of a running kube-apiserver; default: start one")
    parser.add_argument("--peer-token", default="", help="bearer token of an administrator of that server")
    parser.add_argument(
        "--peer-command", default="", help="starts the kopf operator; {namespace} and {file} are filled in"
    )
    parser.add_argument("--without-kopf", action="store_true", help="measure only Moorage in converge and pocketid")
    parser.add_argument("--write", action="store_true", help="write docs/benchmarks.md even after a partial run")
    parser.add_argument("--resume", action="store_true", help="continue the latest run, if it failed or was stopped")
    parser.add_argument("--against", metavar="COMMIT", help="compare the working tree's source with that of a commit")
    parser.add_argument("--figures", type=Path, metavar="FILE", help="write the median of each figure as JSON")

    args = parser.parse_args()
    if args.against and not args.benchmarks:
        parser.error("--against: name the benchmarks to compare")
    return args


if __name__ == "__main__":
    main()
