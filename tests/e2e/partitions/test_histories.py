"""No network fault gives access back: seeded histories of two replicas, on kube-apiserver and Keystone.

`MOORAGE_SEEDS="3 21"` replaces the twenty seeds, and `MOORAGE_RELEASE=0.7.0` runs that release instead of the checkout.
Each history leaves its timeline and the replicas' logs in pytest's temporary directory.
"""

import os
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from typing import NamedTuple

import pytest
from tests.e2e.partitions.episodes import perform
from tests.e2e.partitions.plan import DEFAULT_SEEDS, Episode, plan_of, stale_standby_plan
from tests.e2e.partitions.replicas import source_of
from tests.e2e.partitions.rules import restorations, violations
from tests.e2e.partitions.servers import shared_servers
from tests.e2e.partitions.site import Site

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(2400)]

SEEDS = [int(seed) for seed in os.environ.get("MOORAGE_SEEDS", "").split()] or DEFAULT_SEEDS
RELEASE = os.environ.get("MOORAGE_RELEASE", "")
CONCURRENT_HISTORIES = 11


class Run(NamedTuple):
    name: str
    plan: list[Episode]
    release: str


def run_history(servers, number, plan, source, folder):
    folder.mkdir()
    with ExitStack() as stack:
        site = Site(stack, servers, number, source, folder)
        try:
            perform(site, plan)
        finally:
            (folder / "timeline.txt").write_text(site.history.timeline())

    return site.history


@pytest.fixture(scope="module")
def histories(request, tmp_path_factory):
    """Start the histories of all selected tests together, because they mostly wait. Yield their futures by name."""
    folder = tmp_path_factory.mktemp("partitions")
    runs = [item.callspec.params["run"] for item in request.session.items if item.path == request.path]
    sources = {release: source_of(release, folder / release) for release in {run.release for run in runs}}

    with shared_servers(folder) as servers, ThreadPoolExecutor(CONCURRENT_HISTORIES) as executor:
        yield {
            run.name: executor.submit(run_history, servers, number, run.plan, sources[run.release], folder / run.name)
            for number, run in enumerate(runs)
        }
        executor.shutdown(cancel_futures=True)


def for_runs(*runs):
    return pytest.mark.parametrize("run", runs, ids=[run.name for run in runs])


@for_runs(Run("control", stale_standby_plan(), "0.7.0"))
def test_rules_catch_the_stale_takeover_of_an_earlier_release(histories, run):
    history = histories[run.name].result()

    restored = {str(change.access) for change in restorations(history)}
    assert restored >= {"KeystoneIdentityBackend/corp:admin", "PocketIDUser/cy:admin"}, history.timeline()
    assert violations(history).keys() >= {
        "removed_access_is_not_restored",
        "access_converges",
        "every_object_has_an_owner",
    }


@for_runs(*(Run(f"seed-{seed}", plan_of(seed), RELEASE) for seed in SEEDS))
def test_history_keeps_the_rules(histories, run):
    history = histories[run.name].result()

    broken = [f"{rule}: {text}" for rule, texts in violations(history).items() for text in texts]
    if broken:
        pytest.fail("\n".join([*broken, "", history.timeline()]), pytrace=False)
