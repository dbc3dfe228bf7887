"""Record a data directory as a tagged release writes it, for the tests in tests/compatibility.

    .venv/bin/python tools/generators/data_fixture.py 0.6.0

Runs that release's `moorage up`, deploys the example Keystone, creates a project and stops. The archive holds `data/`,
`expected.json` (the objects as that release served them) and, if that release has `moorage backup`, a `backup.tar.gz` of
the running machine. Its keys are generated for the fixture and protect nothing.
"""

import asyncio
import json
import os
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

import aiohttp
import yaml

from moorage.core.meta import JsonObject, Key
from moorage.keystone.types.service import KIND
from moorage.kube import resources
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig

ROOT = Path(__file__).parents[2]
KEYSTONE = Key("openstack", "keystone")
RECORDED = (KIND.resource, resources.SECRETS, resources.CONFIG_MAPS, resources.SERVICES, resources.PVCS)
ADMIN = {"name": "admin", "domain": {"id": "default"}}
IDENTITY = {"methods": ["password"], "password": {"user": {**ADMIN, "password": "change-me-please"}}}
LOGIN = {"auth": {"identity": IDENTITY, "scope": {"project": ADMIN}}}


async def deploy(client: Client, example: Path) -> None:
    """Apply the example and wait until its Keystone is ready."""
    kinds = {resource.kind: resource for resource in (resources.NAMESPACES, *RECORDED)}
    for name in ("10-secrets.yaml", "20-keystone.yaml"):
        for manifest in yaml.safe_load_all((example / name).read_text()):
            await client.create(kinds[manifest["kind"]], manifest)
    async with asyncio.timeout(600):
        while True:
            conditions = (await client.get(KIND.resource, KEYSTONE)).get("status", {}).get("conditions", [])
            if any((item["type"], item["status"]) == ("Ready", "True") for item in conditions):
                return
            await asyncio.sleep(0.5)


async def populate(work: Path) -> JsonObject:
    """Fill the running machine and return what a later version must find in it."""
    async with Client(load_kubeconfig(work / "data/kubeconfig")) as client:
        await deploy(client, work / "examples/keystone-ldap")
        service = (await client.get(resources.SERVICES, KEYSTONE))["spec"]
        url = f"http://{service['clusterIP']}:{service['ports'][0]['port']}"
        async with aiohttp.ClientSession(url, raise_for_status=True) as http:
            async with http.post("/v3/auth/tokens", json=LOGIN) as response:
                headers = {"X-Auth-Token": response.headers["X-Subject-Token"]}
            async with http.post("/v3/projects", json={"project": {"name": "survivor"}}, headers=headers) as response:
                project = (await response.json())["project"]["id"]
        objects = {item.kind: list((await client.list(item, KEYSTONE.namespace)).items) for item in RECORDED}
    return {"objects": objects, "url": url, "login": LOGIN, "project": project}


def record(version: str, work: Path) -> None:
    """Run a release in the empty directory `work` and archive its data."""
    source = subprocess.check_output(["git", "archive", f"v{version}"], cwd=ROOT)
    subprocess.run(["tar", "-x"], input=source, cwd=work, check=True)
    environment = {**os.environ, "PYTHONPATH": str(work / "src")}
    moorage, data = [sys.executable, "-m", "moorage.cli"], f"--data={work / 'data'}"
    names = ["data", "expected.json"]
    with subprocess.Popen([*moorage, "up", data], cwd=work, env=environment, stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout is not None
            process.stdout.readline()
            expected = asyncio.run(populate(work))
            if (work / "src/moorage/cli/backup.py").exists():
                names.append("backup.tar.gz")
                subprocess.run([*moorage, "backup", names[-1], data], cwd=work, env=environment, check=True)
        finally:
            process.terminate()
    (work / "expected.json").write_text(json.dumps(expected))
    with tarfile.open(ROOT / "tests/compatibility" / f"data-{version}.tar.xz", "w:xz") as archive:
        for name in names:
            archive.add(work / name, name, filter=lambda item: None if "__pycache__" in item.name else item)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="moorage-fixture-") as directory:
        record(sys.argv[1], Path(directory))
