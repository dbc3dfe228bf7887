"""Run the agent as its users do: as a process, with nothing but the standard library."""

import asyncio
import json
import sys
from dataclasses import dataclass
from pathlib import Path

import aiohttp
from tests.delegation.harness import Response

AGENT = Path(__file__).parents[2] / "packages/moorage-agent/moorage_agent.py"
COMMAND = (sys.executable, "-I", "-S", str(AGENT))

CLIENT = """
import json, os, urllib.request

def log_in():
    credential = {key: os.environ[f"OS_APPLICATION_CREDENTIAL_{key.upper()}"] for key in ("id", "secret")}
    body = {"auth": {"identity": {"methods": ["application_credential"], "application_credential": credential}}}
    with urllib.request.urlopen(os.environ["OS_AUTH_URL"] + "/auth/tokens", json.dumps(body).encode()) as response:
        return json.load(response)["token"]["project"]["id"]
"""
"""The start of a script that logs in with the settings in its environment."""


def python(script):
    """The agent's last arguments, for running this script."""
    return ("--", sys.executable, "-I", "-S", "-u", "-c", script)


@dataclass
class Result:
    code: int
    output: str
    log: str


async def finish(process):
    output, log = await process.communicate()
    return Result(process.returncode, output.decode(), log.decode())


@dataclass
class Sidecar:
    process: asyncio.subprocess.Process
    clouds_file: Path
    cloud: dict
    """The settings as a client read them at its start."""

    @classmethod
    async def once_listening(cls, process, directory):
        line = await process.stderr.readline()
        assert b"listening on" in line, line

        clouds_file = directory / "clouds.yaml"
        return cls(process, clouds_file, json.loads(clouds_file.read_text())["clouds"]["workload"])

    @property
    def secret(self):
        return self.cloud["auth"]["application_credential_secret"]

    @property
    def port(self):
        return int(self.cloud["auth"]["auth_url"].removesuffix("/v3").rpartition(":")[2])

    async def request(self, method, path="/v3/auth/tokens", **options):
        url = f"http://127.0.0.1:{self.port}{path}"
        async with aiohttp.request(method, url, allow_redirects=False, **options) as response:
            return Response(response.status, json.loads(await response.read()), response.headers)

    async def log_in(self, path="/v3/auth/tokens", *, scope=None, **fields):
        credential = {"id": self.cloud["auth"]["application_credential_id"], "secret": self.secret, **fields}
        identity = {"methods": ["application_credential"], "application_credential": credential}
        return await self.request("POST", path, json={"auth": {"identity": identity, "scope": scope}})

    async def stop(self):
        self.process.terminate()
        return await finish(self.process)
