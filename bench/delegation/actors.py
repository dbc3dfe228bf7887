"""The cost of naming the actor, against release 0.5.0, which has neither labels nor the filter's log line.

Both comparisons run as in `isolation`. Only this checkout's service has `actor_labels` on, and each filter gets a token
of its own release. oslo.log writes each line to a file in its default format, as in an API. Keystone is simulated,
its catalog is tiny and the application is empty, so that the line has its largest share.
"""

import logging
from collections.abc import Callable, Iterator
from contextlib import AsyncExitStack, contextmanager
from functools import partial
from pathlib import Path
from unittest.mock import patch

import uvloop
from oslo_config import cfg
from oslo_log import log
from tests.delegation.integrations.wsgi import protect
from tests.delegation.static_keystone import STATIC_CLOUD, static_user

from bench.delegation.delegation import service_process
from bench.delegation.filter import median_times
from bench.delegation.isolation import filter_of, redemptions, time_row
from bench.harness import commits
from bench.harness.plan import Plan
from bench.harness.subprocesses import ROOT
from bench.harness.table import Row

BASELINE = "3939256"
LABELS = {"delegation": {"actor_labels": "true"}}


def measure(plan: Plan) -> list[Row]:
    release = commits.extract(BASELINE, plan.folder / "release")
    title = "redemptions with actor labels per CPU-second, against 0.5.0"
    return [uvloop.run(_filters(plan, release)), uvloop.run(redemptions(plan, release, title, **LABELS))]


async def _filters(plan: Plan, release: Path) -> Row:
    file = plan.folder / "api.log"
    sides = []

    async with AsyncExitStack() as stack:
        for name, checkout, sections in (("labelled", ROOT, LABELS), ("unlabelled", release, {})):
            process = service_process(
                STATIC_CLOUD, plan.folder / name, "bench.delegation.delegation_server", checkout=checkout, **sections
            )
            service, _ = await stack.enter_async_context(process)

            token = (await service.redeem(await service.grant(static_user("alice")))).token
            call = protect(
                filter_of(checkout), _application, token_cache_time=300, delegation_public_endpoint=service.public
            )
            sides.append(partial(call, token, path="/v2.1/servers/detail"))

        with _logging_to(file):
            assert [send().status_code for send in sides] == [200, 200]
            assert file.read_text().count(" actor=") == 1
            times = zip(*[median_times(plan, *sides) for _ in range(plan.repetitions)], strict=True)

    return time_row("time through the filter for a delegated token with its log on, against 0.5.0", *times, "µs", 1.1)


def _application(_environ: dict, start_response: Callable) -> list[bytes]:
    start_response("200 OK", [("X-OpenStack-Request-ID", "req-5f0c2b1e-7c0d-4a57-9a0e-3d1f6b8c2e44")])
    return []


@contextmanager
def _logging_to(file: Path) -> Iterator[None]:
    conf = cfg.ConfigOpts()
    log.register_options(conf)
    conf([f"--log-file={file}"], default_config_files=[], default_config_dirs=[])

    level = logging.root.level
    with patch.object(logging.root, "handlers", []), patch("sys.excepthook"):
        log.setup(conf, "api")
        try:
            yield
        finally:
            logging.root.setLevel(level)
            for handler in logging.root.handlers:
                handler.close()
