"""`--check-headers`: its verdicts and its cleanup."""

import signal
import subprocess
import sys

import pytest
from tests.fakes.keystone.permissive import error, rule
from tests.keystone.audit.running import environment, findings, gaps

pytestmark = pytest.mark.integration

RULE = "mapping acme, rules[0]"


@pytest.fixture
def before(fake):
    fake.add_provider("acme", rule("HTTP_OIDC_EMPLOYEE_ID"), attribute="HTTP_OIDC_ISS")
    return dict(fake.objects)


def interrupt(fake, folder, number, at):
    """Send a signal while the command waits for the response to its first request that starts with `at`."""
    command = [sys.executable, "-m", "moorage.cli", "keystone", "audit", "--check-headers", "--quiet"]
    command = ["env", "--default-signal", *command]  # a suite that runs in the background inherits an ignored SIGINT

    def send(request):
        if request.startswith(at):
            fake.intercept = lambda _request: None
            process.send_signal(number)

    fake.intercept = send
    with subprocess.Popen(command, env=environment(folder, fake.environment), cwd=folder) as process:
        return process.wait()


@pytest.mark.parametrize(
    ("passes", "expected"),
    [
        (lambda name: True, "rule-accepts-forged-headers"),
        (lambda name: name in ("OIDC_ISS", "OIDC-EMPLOYEE_ID"), "rule-accepts-forged-headers"),
        (lambda name: name.islower(), "rule-accepts-forged-headers"),
        (lambda name: "ISS" not in name.upper(), "rule-trusts-headers"),
        (lambda name: False, "rule-trusts-headers"),
    ],
    ids=["no proxy", "mixed separators", "lower case", "issuer stripped", "all stripped"],
)
def test_verdict_follows_the_proxy(fake, before, audit, passes, expected):
    fake.passes_header = passes
    result = audit("--check-headers")
    assert (findings(result), gaps(result), fake.objects) == ({(expected, RULE)}, set(), before)


def test_proxy_refusal_is_inconclusive(fake, before, audit):
    fake.intercept = lambda request: (403, "denied") if request.startswith("POST") and fake.objects != before else None
    result = audit("--check-headers")
    assert findings(result) == {("rule-trusts-headers", RULE)}
    assert ("failed", "header HTTP_OIDC_ISS") in gaps(result)


def test_native_claims_need_no_write(fake, audit):
    fake.add_provider("acme", rule("OIDC-sub"))
    audit("--check-headers")
    assert not any(request.startswith("PUT") for request in fake.requests)


@pytest.mark.parametrize(("failing", "status", "code"), [("PUT", 403, 1), ("PATCH", 500, 3)])
def test_failure_cleans_up_and_reports(fake, before, run, failing, status, code):
    fake.intercept = lambda request: error(status) if request.startswith(failing) else None
    done = run("--check-headers")
    assert (done.returncode, "rule-trusts-headers" in done.stdout, fake.objects) == (code, True, before)


def test_failed_cleanup_names_the_objects(fake, before, run):
    fake.intercept = lambda request: error(500) if request.startswith("DELETE") else None
    done = run("--check-headers")
    assert (done.returncode, done.stderr.count("/moorage-header-check-")) == (3, 2)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("number", "at", "code"),
    [(signal.SIGINT, "PUT", 130), (signal.SIGTERM, "PATCH", -15), (signal.SIGTERM, "DELETE", -15)],
)
def test_signal_waits_for_cleanup(fake, before, tmp_path, number, at, code):
    assert (interrupt(fake, tmp_path, number, at), fake.objects) == (code, before)


@pytest.mark.slow
def test_killed_run_is_reported_and_swept(fake, before, audit, tmp_path):
    interrupt(fake, tmp_path, signal.SIGKILL, "PATCH")
    assert [id for id, _ in sorted(findings(audit()))] == ["header-check-leftover"] * 2 + ["rule-trusts-headers"]
    audit("--check-headers")
    assert fake.objects == before


def test_lookalike_is_not_swept(fake, audit):
    fake.add_provider("moorage-header-check-0123456789ab", rule("OIDC-sub"))
    before = dict(fake.objects)
    audit("--check-headers")
    assert fake.objects == before
