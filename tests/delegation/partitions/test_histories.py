"""No network fault gives access back: seeded histories of three delegation nodes, on etcd and Keystone.

`MOORAGE_SEEDS="3 21"` replaces the twenty seeds, and `MOORAGE_RELEASE=0.7.0` runs that release instead of the checkout.
A seed fixes the faults, but not the timing. Each history leaves its timeline in pytest's temporary directory.
"""

import asyncio
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from queue import SimpleQueue

import pytest
from tests.compatibility.releases import COMMITS
from tests.delegation.partitions.evidence import EVIDENCE
from tests.delegation.partitions.faults import DEFAULT_SEEDS
from tests.delegation.partitions.rules import RULES, violations
from tests.delegation.partitions.run import run_history
from tests.delegation.partitions.site import Site
from tests.real import keystone
from tests.real.delegation.cloud import running_cloud
from tests.real.network import loopback_only

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1200)]

ROOT = Path(__file__).parents[3]
SEEDS = [int(seed) for seed in os.environ.get("MOORAGE_SEEDS", "").split()] or DEFAULT_SEEDS
RELEASE = os.environ.get("MOORAGE_RELEASE", "")
SITES = 3
"""The number of histories that run at the same time. Two cores can serve no more within the nodes' timeouts."""


def source_of(release, folder):
    if not release:
        return ROOT

    archive = subprocess.check_output(["git", "archive", COMMITS[release], "src"], cwd=ROOT)
    subprocess.run(["tar", "-x"], input=archive, cwd=folder, check=True)
    return folder


def run_on_a_free_site(sites, seed):
    site = sites.get()
    try:
        return asyncio.run(run_history(site, seed))
    finally:
        sites.put(site)


@pytest.fixture(scope="module")
def histories(request, tmp_path_factory):
    """Queue the histories of all selected tests, and yield their futures by seed."""
    seeds = [item.callspec.params["seed"] for item in request.session.items if item.path == request.path]
    folder = tmp_path_factory.mktemp("delegation-partitions")
    source = source_of(RELEASE, folder)
    keystone.image()  # building it needs the machine's network

    with loopback_only(), running_cloud(folder / "keystone") as cloud, ExitStack() as stack:
        sites = SimpleQueue()
        for number in range(min(SITES, len(seeds))):
            sites.put(Site(number, cloud, source, folder / f"site-{number}", stack))

        with ThreadPoolExecutor(sites.qsize()) as executor:
            yield {seed: executor.submit(run_on_a_free_site, sites, seed) for seed in seeds}
            executor.shutdown(cancel_futures=True)


@pytest.mark.parametrize("seed", SEEDS)
def test_history_keeps_the_rules(histories, seed, tmp_path):
    history = histories[seed].result()
    timeline = tmp_path / "timeline.txt"
    timeline.write_text(history.timeline())

    broken = violations(history, (*RULES, *EVIDENCE))
    if broken:
        lines = [f"{rule}: {sentence}" for rule, sentences in broken.items() for sentence in sentences]
        pytest.fail("\n".join([*lines, *map(str, history.faults), f"See {timeline}"]), pytrace=False)
