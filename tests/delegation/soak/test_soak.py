"""Long runs for `make soak`. SOAK_SCALE multiplies their length."""

import asyncio
import os
import subprocess
import sys
from pathlib import Path

import pytest
from tests.delegation.histories import run_history
from tests.delegation.parsers import TARGETS
from tests.delegation.revocation_machine import run_machine
from tests.delegation.trusts import running_with_trusts
from tests.delegation.workloads.harness import CEILING

pytestmark = [pytest.mark.soak, pytest.mark.timeout(0)]


def scaled(count):
    return max(1, round(count * float(os.environ.get("SOAK_SCALE", "1"))))


def run(*argv, cwd=None):
    result = subprocess.run(argv, cwd=cwd, capture_output=True, text=True, errors="replace")
    assert result.returncode == 0, (result.stdout + result.stderr)[-8000:]


async def fuzz_api(service, directory, flags):
    checks = ("--checks", "not_a_server_error,response_schema_conformance,content_type_conformance")
    phases = ("--phases", "coverage,fuzzing", "--max-examples", str(scaled(100)))
    program, schema = Path(sys.executable).with_name("schemathesis"), f"{service.public}/v4/openapi.json"
    await asyncio.to_thread(run, program, "run", schema, *flags, *checks, *phases, cwd=directory)


@pytest.mark.parametrize("target", [*TARGETS, "assertion"])
def test_parsers_survive_coverage_guided_fuzzing(tmp_path, target):
    flags = (f"-max_total_time={scaled(60)}", "-timeout=10", f"-artifact_prefix={tmp_path}/")
    run(sys.executable, "-m", "tests.delegation.soak.fuzz", target, tmp_path / "corpus", *flags)


@pytest.mark.parametrize("caller", ["administrator", "user", "service"])
async def test_the_api_matches_its_schema_and_never_fails(start, cloud, alice, tmp_path, caller):
    service = await start(delegation={"human_grantees": True, "ec2_credentials": True}, workloads=CEILING)
    grant, dev = await service.grant(alice), service.directory / "dev"
    known = {"domain_id": "default", "provider_id": "heat", "grant_id": grant["id"]}
    settings = "".join(f'"path.{name}" = "{value}"\n' for name, value in known.items())
    if caller == "service":
        flags = [
            "--url",
            service.internal,
            "--tls-verify",
            dev / "ca.pem",
            "--include-path-regex",
            "/token$|introspect",
        ]
        flags += ["--request-cert", dev / "heat.pem", "--request-cert-key", dev / "heat.key"]
    else:
        flags = [
            "--url",
            service.public,
            "--include-path-regex",
            "oauth2" if caller == "administrator" else "^(?!.*oauth2)",
        ]
        settings += f'[headers]\nX-Auth-Token = "{cloud.system_token if caller == "administrator" else alice.token}"\n'
    (tmp_path / "schemathesis.toml").write_text(f"[parameters]\n{settings}")
    await fuzz_api(service, tmp_path, flags)


async def test_the_trust_routes_match_their_schema_and_never_fail(cloud, alice, tmp_path):
    async with running_with_trusts(cloud, tmp_path / "service", cloud.bob.id) as trusts:
        settings = f'[parameters]\n"path.service_type" = "alarming"\n[headers]\nX-Auth-Token = "{alice.token}"\n'
        (tmp_path / "schemathesis.toml").write_text(settings)
        await fuzz_api(trusts.service, tmp_path, ["--url", trusts.service.public, "--include-path-regex", "OS-TRUST"])


async def test_authority_never_widens_in_many_histories(tmp_path):
    issued = [await run_history(tmp_path / str(seed), seed) for seed in range(100, 100 + scaled(300))]
    assert sum(issued) > 5 * len(issued)


def test_no_revocation_is_undone():
    run_machine(examples=scaled(300), steps=40, shrink=True)
