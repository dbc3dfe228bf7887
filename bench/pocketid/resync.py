"""The cost per minute of OIDC clients that are already Ready, with the servers of the benchmark `pocketid`.

The steady-state minute starts 75 s after the last client is Ready, so that it includes every client's resync (they were
created together and resync every 120 s). It reports the operator's CPU time, the requests logged by the fake and the
revisions added to the API server's store.

See profiles/operators.md for the profile.
"""

import asyncio
import time

from bench.harness import kopf_comparison
from bench.harness.kopf_comparison import OURS
from bench.harness.machine import cpu_seconds, rss_mib
from bench.harness.plan import Plan
from bench.harness.table import Row, format_number, spread
from bench.pocketid.pocketid import CLIENTS, clear_journal, journal, prepared

STEADY_CLIENTS = 500
WAIT_SECONDS = 75.0
"""Between the last client becoming Ready and the measured minute."""
MINUTE = 60.0
PAGE_SIZE = 100


def measure(plan: Plan) -> list[Row]:
    return steady(plan, plan.count(STEADY_CLIENTS))


def steady(plan: Plan, count: int) -> list[Row]:
    with (
        prepared(plan.folder / "steady", count, OURS) as setup,
        kopf_comparison.operator(plan, CLIENTS, setup, OURS) as process,
    ):
        url = setup.environment["BENCH_POCKETID"]
        asyncio.run(kopf_comparison.converge(CLIENTS, setup, OURS))
        initial_requests = journal(url)
        time.sleep(WAIT_SECONDS)
        clear_journal(url)
        cpu, revision = cpu_seconds(process.pid), setup.api.stats()["revision"]
        time.sleep(MINUTE)
        share = (cpu_seconds(process.pid) - cpu) / MINUTE * 100
        writes, steady_requests = setup.api.stats()["revision"] - revision, journal(url)
        rss = spread([rss_mib(process.pid)], "MiB")

    pages = -(-count // PAGE_SIZE)
    per_client = (
        sum(calls for (method, path), calls in initial_requests.items() if path != "clients" or method == "POST")
        / count
    )
    request_count = sum(steady_requests.values())
    cpu_share, label = spread([share], "%"), f"{count} Ready clients, one minute that includes their resync"
    return [
        Row("Pocket-ID requests for each client until it is Ready", format_number(per_client), "", format_number(per_client), "<= 3",
            per_client < 3.05, {"requests": spread([per_client])}),
        Row(f"{label}: CPU", str(cpu_share), "", str(cpu_share), "< 2 %", share < 2, {"share of a core": cpu_share, "RSS": rss}),
        Row(f"{label}: requests to Pocket-ID", format_number(request_count), "", f"{request_count} for {pages} pages and the version",
            f"<= {pages + 1}", request_count <= pages + 1, {"requests": spread([request_count])}),
        Row(f"{label}: writes to the API server", format_number(writes), "", format_number(writes), "0", writes == 0,
            {"writes": spread([writes])}),
    ]  # fmt: skip
