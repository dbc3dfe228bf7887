"""Redacted pod failure messages in the status, and the database check that produces them."""

import os
import subprocess
import sys
import types
from pathlib import Path

import pytest
from tests.keystone.service import given
from tests.keystone.service.harness import LoopbackResolver, StubApi

from moorage.core.meta import JsonObject
from moorage.core.outcome import Waiting
from moorage.core.remote_errors import redact
from moorage.http.sessions import Sessions
from moorage.keystone.delivery.apache.proxy import HEALTH_CHECK_PATH
from moorage.keystone.service.health.checks import check_health
from moorage.keystone.service.manifests import children
from moorage.openstack.database.connection import CHECK_COMMAND, connection_url
from moorage.openstack.workloads.jobs import JobReasons
from moorage.runtime.failures.pod_failures import SERVING, failure_messages
from moorage.runtime.workload_http import DirectHttp

ENDED = {
    "terminated": {"exitCode": 1, "message": "Traceback\n  of many lines\nAccess denied for 'keystone', not hunter2\n"}
}


def redacted_failures(pods, secrets):
    return failure_messages(pods, lambda text: redact(text, secrets))


def pod(created: str, job: str = "", **status: object) -> JsonObject:
    labels = {"batch.kubernetes.io/job-name": job} if job else {}
    return {"metadata": {"name": "p", "labels": labels, "creationTimestamp": created}, "status": status}


def test_failure_is_the_redacted_last_line_of_the_newest_pod() -> None:
    restarting = {
        "name": "database",
        "lastState": ENDED,
        "state": {"waiting": {"reason": "CrashLoopBackOff", "message": "back-off 10s"}},
    }
    found = redacted_failures(
        [
            pod("2026-01-01", "keystone-db-sync", phase="Failed", containerStatuses=[{"state": {"terminated": {"exitCode": 2, "message": "old"}}}]),
            pod("2026-01-02", "keystone-db-sync", phase="Failed", initContainerStatuses=[{"name": "database", "state": ENDED}]),
            pod("2026-01-01", phase="Pending", initContainerStatuses=[restarting]),
        ],
        ["hunter2"],
    )  # fmt: skip
    line = "exited with code 1: Access denied for 'keystone', not ***"
    assert found == {
        "keystone-db-sync": f'container "database" {line}',
        SERVING: f'container "database" is in CrashLoopBackOff and {line}',
    }


def test_only_abnormal_waiting_reasons_are_reported() -> None:
    ready = [{"type": "Ready", "status": "True"}]
    creating = {"state": {"waiting": {"reason": "ContainerCreating"}}}
    ending = pod("2026-01-01", phase="Failed", containerStatuses=[{"state": ENDED}])
    ending["metadata"]["deletionTimestamp"] = "2026-01-01"
    quiet = [
        pod("2026-01-01", conditions=ready, containerStatuses=[{"lastState": ENDED}]),
        pod("2026-01-01", phase="Succeeded", containerStatuses=[{"state": ENDED}]),
        pod("2026-01-01", phase="Pending", containerStatuses=[creating]),
        ending,
    ]
    assert redacted_failures(quiet, []) == {}
    missing = {"state": {"waiting": {"reason": "ImageNotFound", "message": "no recipe"}}}
    assert redacted_failures([pod("2026-01-01", containerStatuses=[missing])], []) == {
        SERVING: "ImageNotFound: no recipe"
    }
    unmounted = {"state": {"waiting": {"reason": "ContainerCreating", "message": 'secret "tls" not found'}}}
    found = redacted_failures([pod("2026-01-01", containerStatuses=[unmounted])], [])
    assert found == {SERVING: 'FailedMount: secret "tls" not found'}


@pytest.mark.parametrize("kind", ["Failed", "Running"])
def test_failing_job_reports_its_pods_message(kind: str) -> None:
    condition = {"type": "Failed", "status": "True", "lastTransitionTime": given.NOW}
    status = {"conditions": [condition]} if kind == "Failed" else {"failed": 1}
    case = {
        "keystone": {"metadata": {"name": "keystone"}, "spec": given.keystone().spec.to_wire()},
        "world": "settled",
        "live": [{"kind": "Job", "name": "keystone-db-sync", "merge": {"status": {"conditions": [], **status}}}],
    }
    state = given.replace(given.snapshot(case), pod_failures={"keystone-db-sync": "database db:3306: Access denied"})
    job = children.db_sync(state.keystone, state.desired.mounts.config)
    answer = state.job_step("Database", job, JobReasons("DBSyncInProgress", "DBSyncFailed", 30))
    assert isinstance(answer, Waiting)
    assert "database db:3306: Access denied" in answer.message
    assert answer.reason == ("DBSyncFailed" if kind == "Failed" else "DBSyncInProgress")


def _check(folder: Path, url: str, driver: str) -> subprocess.CompletedProcess[str]:
    """Run the database check with `driver` as the source of a fake database driver."""
    impatient = "import time\ntime.sleep = lambda seconds: print('again')\n"
    for name in ("pymysql", "psycopg2"):
        (folder / f"{name}.py").write_text(impatient + driver)
    command = [sys.executable, *CHECK_COMMAND[1:]]
    environment = {**os.environ, "PYTHONPATH": str(folder), "OS_DATABASE__CONNECTION": url}
    return subprocess.run(command, env=environment, capture_output=True, text=True, check=False)


def test_check_decodes_the_credentials(tmp_path: Path) -> None:
    url = connection_url(
        given.keystone({"database": {"host": "::1", "database": "ks", "secretRef": {"name": "x"}}}).instance,
        "k@y",
        "p:w/d %",
    )
    driver = "import types\ndef connect(**who):\n    print(who)\n    return types.SimpleNamespace(close=lambda: None)\n"
    done = _check(tmp_path, url, driver)
    assert done.returncode == 0, done.stderr
    for part in ("'host': '::1'", "'port': 3306", "'user': 'k@y'", "'password': 'p:w/d %'", "'database': 'ks'"):
        assert part in done.stdout


@pytest.mark.parametrize(
    ("scheme", "error", "attempts"),
    [
        ("mysql+pymysql", "(1045, \"Access denied for user 'keystone'\")", 0),
        ("mysql+pymysql", '(2003, "Can\'t connect")', 20),
        ("postgresql+psycopg2", '("FATAL:  password authentication failed\\n",)', 0),
        ("postgresql+psycopg2", '("connection refused",)', 20),
    ],
)
def test_check_retries_connection_errors_but_not_refused_logins(
    tmp_path: Path, scheme: str, error: str, attempts: int
) -> None:
    driver = f"def connect(**who):\n    raise RuntimeError(*{error})\n"
    done = _check(tmp_path, f"{scheme}://keystone:hunter2@db.acme.test:3306/keystone", driver)
    assert (done.returncode, done.stdout.count("again")) == (1, attempts)
    last = done.stderr.strip().splitlines()[-1]
    assert last.startswith("database db.acme.test:3306: ")
    assert "hunter2" not in done.stderr


async def test_health_probe_detects_an_unavailable_database() -> None:
    """A 404 needs a database query, so it shows that the database works."""
    stub = StubApi()
    await stub.start()
    try:
        async with Sessions(resolver=LoopbackResolver(stub.port)) as http:
            ctx = types.SimpleNamespace(workloads=DirectHttp(http), now=lambda: given.time(given.NOW))
            target = ("http://keystone.openstack.svc.cluster.local:5000/v3", "MySQL at db:3306")
            assert (await check_health(ctx, *target)).passed  # type: ignore[arg-type]
            stub.drops = HEALTH_CHECK_PATH
            found = await check_health(ctx, *target)  # type: ignore[arg-type]
    finally:
        await stub.stop()
    assert (found.passed, found.reason) == (False, "DatabaseUnavailable")
    assert found.message == "Keystone responds but cannot use its database (MySQL at db:3306)"
