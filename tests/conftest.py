"""Suite-wide configuration.

`--update-cases` rewrites the `want/` folders of the golden cases, for review as a diff.

Property tests have no deadline and are deterministic, so a commit gives the same result on any machine. Set
`MOORAGE_EXAMPLES=random` to explore new examples.
"""

import asyncio
import gc
import os
from pathlib import Path
from urllib.parse import urlsplit

import pytest
import uvloop
from hypothesis import settings
from tests.samples import mark_cases_outside_samples

from moorage.http.ssrf import FetchFailed, Guard

pytest_plugins = ["tests.allocator", "tests.fakes.pocketid.plugin", "tests.marker_index"]

E2E_FIXTURES = frozenset({"machine", "real_keystone", "real_rule_processor"})
"""Fixtures that need root or Debian packages: the sandboxing node, Keystone and its rule processor."""
CONTROLLER_TESTS = ("tests/cinder/", "tests/guarantees/", "tests/keystone/", "tests/pocketid/")

pytest.register_assert_rewrite("tests.crashpoints")  # a failure then shows how the two states differ
gc.set_threshold(20_000)  # as the command `moorage` does
settings.register_profile("settled", deadline=None, derandomize=True)
settings.register_profile("random", deadline=None)
settings.load_profile(os.environ.get("MOORAGE_EXAMPLES", "settled"))


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--update-cases", action="store_true", help="rewrite want/ in the case folders")
    parser.addoption("--with-installed", action="store_true", help="collect tests/installed without naming it")


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    if collection_path == Path(__file__).with_name("installed") and not config.getoption("--with-installed"):
        return True
    return None


def pytest_asyncio_loop_factories(config, item):
    """Run controllers on uvloop, as the operator does. The jitter plugin can delay only asyncio's own loop."""
    if item.nodeid.startswith(CONTROLLER_TESTS) and not config.pluginmanager.has_plugin("tests.jitter"):
        return {"uvloop": uvloop.new_event_loop}
    return {"asyncio": asyncio.new_event_loop}


@pytest.hookimpl(tryfirst=True)  # before `-m` deselects
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Mark tests that use a real server, and run their files first, so that no worker ends on a slow one."""
    mark_cases_outside_samples(items)

    for item in items:
        if E2E_FIXTURES.intersection(getattr(item, "fixturenames", ())):
            item.add_marker(pytest.mark.e2e)
    slow = {item.path for item in items if item.get_closest_marker("e2e")}
    items.sort(key=lambda item: item.path not in slow)


def pytest_collection_finish() -> None:
    """Exclude the collected tests, which live until the end, from garbage collection."""
    gc.freeze()


@pytest.fixture
def update_cases(request: pytest.FixtureRequest) -> bool:
    """Whether the golden files are written instead of compared."""
    return bool(request.config.getoption("--update-cases"))


@pytest.fixture(autouse=True, scope="session")
def probes_stay_on_loopback():
    """Manifests name providers such as idp.example.org, which in-process controllers must not even look up."""
    send = Guard.send

    async def send_to_loopback(guard, url, **options):
        if not (urlsplit(url).hostname or "").startswith("127.0.0."):
            raise FetchFailed(url)
        return await send(guard, url, **options)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Guard, "send", send_to_loopback)
        yield
