"""The agent around a command, with a token file or GitHub's token request."""

import asyncio
import fcntl
import json
import os
import signal
import subprocess
import termios
from pathlib import Path

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer
from tests.agent.harness import AGENT, CLIENT, COMMAND, finish, python
from tests.delegation.harness import running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user
from tests.delegation.workloads.harness import CEILING, Issuer, audience, grant, serving_keys

PRINT_ENVIRONMENT = "import json, os; print(json.dumps(dict(os.environ)))"
REPORT_SIGNALS = """
import signal
numbers = {signal.SIGINT, signal.SIGHUP, signal.SIGUSR1, signal.SIGTERM}
signal.pthread_sigmask(signal.SIG_BLOCK, numbers)
print("ready")
while (number := signal.sigwait(numbers)) != signal.SIGTERM:
    print(number.name)
print(log_in())
raise SystemExit(3)
"""
REPOSITORY = {"repository_id": "74", "repository_owner_id": "65", "ref": "refs/heads/main"}


async def test_the_command_logs_in_and_its_exit_code_is_kept(run, url, token_file):
    result = await run(url, "--token-file", token_file, *python(f"{CLIENT}\nprint(log_in())\nraise SystemExit(2)"))

    assert (result.code, result.output, result.log) == (2, "ada\n", "")


@pytest.mark.parametrize(
    ("command", "code"), [(["/bin/sh", "-c", "kill -9 $$"], 137), (["/missing"], 127), (["/etc/passwd"], 126)]
)
async def test_other_endings_have_the_exit_codes_of_a_shell(run, url, token_file, command, code):
    assert (await run(url, "--token-file", token_file, "--", *command)).code == code


async def test_the_command_gets_no_other_credentials(run, url, token_file):
    kept = {"OS_REGION_NAME": "north", "OS_COMPUTE_API_VERSION": "2.90", "TF_VAR_size": "3"}
    dropped = {"OS_CLOUD": "production", "OS_PASSWORD": "hunter2", "OS_TOKEN": "gAAAA", "OS_INSECURE": "true"}

    result = await run(url, "--token-file", token_file, *python(PRINT_ENVIRONMENT), NO_PROXY=".lan", **kept, **dropped)

    environment = json.loads(result.output)
    assert environment.items() >= kept.items()
    assert environment.keys() & dropped.keys() == set()
    assert environment["OS_AUTH_TYPE"] == "v3applicationcredential"
    assert environment["no_proxy"] == environment["NO_PROXY"] == ".lan,127.0.0.1"
    assert token_file.read_text().strip() not in result.output
    assert result.log == "moorage-agent: the command does not get OS_CLOUD, OS_INSECURE, OS_PASSWORD, OS_TOKEN\n"


async def test_the_command_does_not_start_without_a_login(run, url, cluster, token_file):
    token_file.write_text(cluster.token(url, lifetime=86400))

    result = await run(url, "--token-file", token_file, *python("print('started')"))

    assert (result.code, result.output) == (125, "")
    assert "lives for 86400 seconds" in result.log


async def test_signals_reach_the_command_which_can_still_log_in(start, url, token_file):
    process = await start(url, "--token-file", token_file, *python(CLIENT + REPORT_SIGNALS))
    assert await process.stdout.readline() == b"ready\n"

    for number in (signal.SIGINT, signal.SIGHUP):
        process.send_signal(number)
        assert await process.stdout.readline() == f"{number.name}\n".encode()
    process.terminate()

    result = await finish(process)
    assert (result.code, result.output) == (3, "ada\n")


async def test_a_signal_that_another_thread_receives_is_passed_on(start, url, token_file):
    """The kernel chooses another thread for the second of two quick signals. So does `kill` with a thread's ID."""
    process = await start(url, "--token-file", token_file, *python(CLIENT + REPORT_SIGNALS))
    assert await process.stdout.readline() == b"ready\n"
    [thread] = {int(name) for name in os.listdir(f"/proc/{process.pid}/task")} - {process.pid}

    os.kill(thread, signal.SIGHUP)

    async with asyncio.timeout(30):
        assert await process.stdout.readline() == b"SIGHUP\n"

    process.terminate()  # the command then logs in, so the service must still be running
    assert (await finish(process)).code == 3


async def test_an_interrupt_is_not_repeated_on_a_terminal(url, token_file):
    """Ctrl-C reaches the command by itself. The test signals only the agent, so that a repetition is visible."""
    controller, terminal = os.openpty()
    process = await asyncio.create_subprocess_exec(
        *(*COMMAND, url, "--token-file", token_file, *python(CLIENT + REPORT_SIGNALS)),
        stdin=terminal,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        env={},
        start_new_session=True,
        preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),
    )
    try:
        assert await process.stdout.readline() == b"ready\n"
        process.send_signal(signal.SIGINT)
        process.send_signal(signal.SIGUSR1)
        assert await process.stdout.readline() == b"SIGUSR1\n"
    finally:
        process.terminate()
        await finish(process)
        os.close(controller)
        os.close(terminal)


@pytest.mark.slow
async def test_github_issues_a_new_token_for_each_login(run, tmp_path):
    """The mock follows "Methods for requesting the OIDC token" in GitHub's OpenID Connect reference."""
    issuer = Issuer(subject="repo:octo/app:environment:prod", algorithm="RS256", **REPOSITORY)
    queries = []

    async def issue(request):
        if request.headers.get("Authorization", "").lower() != "bearer request-token":
            return web.json_response({"message": "Bad credentials"}, status=401)
        queries.append(dict(request.query))
        token = issuer.token(None, aud=request.query["audience"], lifetime=300, header={"x5t": "AAAA", "typ": "JWT"})
        return web.json_response({"value": token})

    async with serving_keys(issuer, tmp_path) as keys, RawTestServer(issue, host="127.0.0.1") as github:
        sections = {"workloads": CEILING, "workload_issuer.github": {"preset": "github", **keys.options}}
        async with running_service(STATIC_CLOUD, tmp_path / "service", facts=StaticKeystone(), **sections) as service:
            grantee = {"name": "deploy", "issuer": "github", "subject": issuer.subject, "claims": REPOSITORY}
            await grant(service, static_user("ada"), grantee)
            url = audience(service, "ada", "deploy")

            arguments = (url, "--github", *python(f"{CLIENT}\nprint(log_in(), log_in())"))
            job = {"ACTIONS_ID_TOKEN_REQUEST_URL": github.make_url("/idtoken?api-version=2.0")}
            result = await run(*arguments, **job, ACTIONS_ID_TOKEN_REQUEST_TOKEN="request-token")
            refused = await run(*arguments, **job, ACTIONS_ID_TOKEN_REQUEST_TOKEN="expired-token")
            malformed = await run(*arguments, **job, ACTIONS_ID_TOKEN_REQUEST_TOKEN="request-token\n")

    assert (result.code, result.output, result.log) == (0, "ada ada\n", "")
    assert queries == [{"api-version": "2.0", "audience": url}] * 3

    assert (refused.code, malformed.code) == (125, 125)
    assert "responded with status 401 and no token" in refused.log
    assert "request-token" not in malformed.log


WORKLOAD = "https://127.0.0.1:1/v4/workloads/project/name"


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (f"{WORKLOAD} --github -- true", "Add `id-token: write` to its `permissions`"),
        (f"{WORKLOAD} --github", "give either --dir DIR or -- COMMAND"),
        (f"{WORKLOAD} --github --port 80 -- true", "--port: needs --dir"),
        (f"{WORKLOAD} --token-file hunter2 -- true", "--token-file: cannot read the file"),
        ("https://127.0.0.1:1/v3 --github -- true", "URL: must be https://HOST/v4/workloads/PROJECT_ID/NAME"),
        ("http://cloud.invalid/v4/workloads/project/name --github -- true", "URL: must use https"),
        ("https://me:hunter2@127.0.0.1:1/v4/workloads/project/name --github -- true", "with no user name"),
    ],
)
async def test_a_usage_error_names_the_fix(run, arguments, message):
    result = await run(*arguments.split())

    assert result.code == 125
    assert message in result.log
    assert "hunter2" not in result.log


@pytest.mark.acceptance
@pytest.mark.parametrize("version", ["3.8", "3.9", "3.13"])
async def test_it_runs_on_other_pythons(run, url, token_file, version):
    found = sorted(Path.home().glob(f".pyenv/versions/{version}.*/bin/python"))
    if not found:
        pytest.skip(f"needs Python {version} from pyenv")

    arguments = (url, "--token-file", token_file, *python(f"{CLIENT}\nprint(log_in())"))
    result = await run(*arguments, command=(found[0], "-I", "-S", "-W", "error::DeprecationWarning", AGENT))

    assert (result.code, result.output, result.log) == (0, "ada\n", "")
