"""The in-process delegation service with one granted workload, and agents that are stopped after each test."""

import asyncio
import signal
from subprocess import DEVNULL, PIPE

import pytest
from tests.agent.harness import COMMAND, Sidecar, finish
from tests.delegation.harness import running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user
from tests.delegation.workloads.harness import CEILING, Issuer, audience, grant


@pytest.fixture(autouse=True)
def default_signals():
    """A test run under nohup or in the background ignores these signals, and the agent would inherit that."""
    ignored = [number for number in (signal.SIGHUP, signal.SIGINT) if signal.getsignal(number) == signal.SIG_IGN]
    for number in ignored:
        signal.signal(number, lambda *_: None)  # a child process resets a handler to the default

    yield

    for number in ignored:
        signal.signal(number, signal.SIG_IGN)


@pytest.fixture
async def service(tmp_path):
    async with running_service(STATIC_CLOUD, tmp_path / "service", facts=StaticKeystone(), workloads=CEILING) as node:
        yield node


@pytest.fixture
def cluster():
    return Issuer()


@pytest.fixture
def token_file(tmp_path):
    return tmp_path / "token"


@pytest.fixture
async def url(service, cluster, token_file):
    """The URL of a workload that ada has granted. Its token is in `token_file`."""
    await grant(service, static_user("ada"), cluster.grantee())
    url = audience(service, "ada")
    token_file.write_text(cluster.token(url) + "\n")
    return url


@pytest.fixture
async def start():
    """Start an agent with these arguments, and only these environment variables."""
    processes = []

    async def start(*arguments, command=COMMAND, **variables):
        environment = {name: str(value) for name, value in variables.items()}
        streams = {"stdin": DEVNULL, "stdout": PIPE, "stderr": PIPE}
        process = await asyncio.create_subprocess_exec(
            *command, *arguments, env=environment, start_new_session=True, **streams
        )
        processes.append(process)
        return process

    yield start
    for process in processes:
        if process.returncode is None:
            process.terminate()
        await process.communicate()


@pytest.fixture
def run(start):
    async def run(*arguments, **options):
        return await finish(await start(*arguments, **options))

    return run


@pytest.fixture
def start_sidecar(start, token_file, tmp_path):
    async def start_sidecar(url, *arguments, **options):
        directory = tmp_path / "openstack"
        process = await start(url, "--token-file", token_file, "--dir", directory, *arguments, **options)
        return await Sidecar.once_listening(process, directory)

    return start_sidecar


@pytest.fixture
async def sidecar(start_sidecar, url):
    return await start_sidecar(url)
