"""Durable creates of a 1 KB ConfigMap over TLS with 64 writers.

Also measures writes per disk sync, delivery to watchers and startup time with many objects.
"""

import json
import subprocess
from pathlib import Path
from typing import Any

from bench.harness import subprocesses
from bench.harness.plan import Plan
from bench.harness.servers import NAMESPACE, ApiServer, config_maps, embedded_server, kube_apiserver
from bench.harness.table import Ratio, Row, format_number, paired, spread

SYNC_MS = 4
WATCHERS = 100


def measure(plan: Plan) -> list[Row]:
    """Run the four store benchmarks."""
    return [*creates(plan), *syncs(plan), watchers(plan), start(plan)]


def creates(plan: Plan) -> list[Row]:
    """Start both servers and load them in turn."""
    results: dict[str, list[dict[str, Any]]] = {"ours": [], "peer": []}
    with embedded_server(plan.folder / "ours") as embedded, kube_apiserver(plan, plan.folder / "peer") as reference:
        for round_ in range(-1, plan.repetitions):  # round -1 warms both up and is not counted
            for api in (embedded, reference) if round_ % 2 else (reference, embedded):
                sample = _run_load(api, f"r{round_ + 1}", min(plan.seconds, 2.0) if round_ < 0 else plan.seconds)
                if round_ >= 0:
                    results[api.name].append(sample)
    rate = {name: [run["rate"] for run in runs] for name, runs in results.items()}
    ratio = paired(rate["ours"], rate["peer"])
    raw = {"ratio": ratio}
    for name, runs in results.items():
        raw[f"{name} creates/s"] = spread(rate[name])
        raw[f"{name} p50"] = spread([run["p50"] for run in runs], "ms")
        raw[f"{name} p99"] = spread([run["p99"] for run in runs], "ms")
    label = "durable creates of 1 KB over TLS, 64 writers"
    rows = [_row(label, "/s", ratio, raw)]
    if all(run["per_cpu"] for runs in results.values() for run in runs):
        by_cpu = {name: [run["per_cpu"] for run in runs] for name, runs in results.items()}
        shares = paired(by_cpu["ours"], by_cpu["peer"])
        raw = {"ratio": shares} | {f"{name} creates/CPU-s": spread(values) for name, values in by_cpu.items()}
        rows.append(_row("durable creates per CPU-second of the server", "/CPU-s", shares, raw, goal=None))
    return rows


def _row(label: str, unit: str, ratio: Ratio, raw: Any, goal: float | None = 1.3) -> Row:
    met = None if goal is None else ratio.at_least(goal)
    return Row(label, *ratio.sides(unit), str(ratio), f">= {goal} x" if goal else "-", met, raw)


def _run_load(api: ApiServer, prefix: str, seconds: float) -> dict[str, Any]:
    cpu = api.cpu()
    run: dict[str, Any] = subprocesses.run("harness.load", config_maps(api, prefix, seconds=seconds))
    if run["failed"]:
        raise RuntimeError(f"{api.name} refused {run['failed']} creates: {run['first_error']}")
    used = api.cpu() - cpu
    return run | {"rate": run["done"] / run["seconds"], "per_cpu": run["done"] / used if used else 0.0}


def syncs(plan: Plan) -> list[Row]:
    """Measure acknowledged writes per commit with 4 ms added to each commit, directly on the store and over TLS."""
    store_samples, tls_samples = [], []
    with embedded_server(plan.folder / "slow", sync_ms=SYNC_MS) as embedded:
        for round_ in range(plan.repetitions):
            folder = plan.folder / f"direct-{round_}"
            folder.mkdir()
            spec = {"folder": str(folder), "sync_ms": SYNC_MS, "writers": 64, "seconds": plan.seconds / 2}
            store_samples.append(float(subprocesses.run("apiserver.store_writers", spec)["per_sync"]))
            before = embedded.stats()["commits"]
            run = subprocesses.run("harness.load", config_maps(embedded, f"s{round_}", seconds=plan.seconds / 2))
            tls_samples.append(run["done"] / (embedded.stats()["commits"] - before))
    at_store, over_tls = spread(store_samples), spread(tls_samples)
    label = f"acknowledged writes per sync, {SYNC_MS} ms added to it, 64 writers"
    goal = ">= 60"
    return [
        Row(
            f"{label}, at the store",
            str(at_store),
            "-",
            str(at_store),
            goal,
            at_store.median >= 60,
            {"writes/sync": at_store},
        ),
        Row(
            f"{label}, over TLS",
            str(over_tls),
            "-",
            str(over_tls),
            goal,
            over_tls.median >= 60,
            {"writes/sync": over_tls},
        ),
    ]


def watchers(plan: Plan) -> Row:
    """Check that 100 watches receive every create exactly once and in order."""
    count = plan.count(1000)
    with embedded_server(plan.folder / "watched") as embedded:
        spec = {
            "target": embedded.target.to_json(),
            "path": f"/api/v1/namespaces/{NAMESPACE}/configmaps?watch=1",
            "watchers": WATCHERS,
        }
        child = subprocesses.start("apiserver.watchers", spec | {"count": count})
        _until_watching(child)
        run = subprocesses.run("harness.load", config_maps(embedded, "w", count=count))
        received = subprocesses.result(child)
    lost = run["done"] * WATCHERS - received["events"] + received["invalid"]
    result = f"{lost} of {run['done'] * WATCHERS} events lost"
    raw = {"events lost, duplicated or out of order": spread([lost])}
    return Row(
        f"{WATCHERS} watchers while {count} objects are created",
        str(received["events"]),
        "-",
        result,
        "0 lost",
        lost == 0,
        raw,
    )


def _until_watching(child: subprocess.Popen[str]) -> None:
    assert child.stdout is not None
    if child.stdout.readline().strip() != "watching":
        raise RuntimeError("the watchers did not start")


def start(plan: Plan) -> Row:
    """Measure the time from calling `start` until the server is ready, with 10,000 stored objects."""
    count, folder = plan.count(10_000), plan.folder / "start"
    with embedded_server(folder) as embedded:
        run = subprocesses.run("harness.load", config_maps(embedded, "o", count=count))
        if run["done"] != count:
            raise RuntimeError(run["first_error"])
    timings = [_start_time(folder) for _ in range(plan.repetitions)]
    wall, cpu = spread([one["start"] for one in timings], "s"), spread([one["cpu"] for one in timings], "s")
    raw = {"wall": wall, "CPU": cpu}
    return Row(
        f"start with {count} objects", str(wall), "-", f"{format_number(wall.median)} s", "< 1 s", wall.median < 1, raw
    )


def _start_time(folder: Path) -> dict[str, float]:
    with embedded_server(folder) as embedded:
        results: dict[str, float] = json.loads(embedded.ready.read_text())
        return results
