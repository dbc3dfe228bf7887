"""Record a data directory as a tagged release writes it, for the tests in tests/compatibility.

    .venv/bin/python tools/generators/data_fixture.py VERSION

Runs that release's `moorage up`, deploys the example Keystone, declares a project and stops. The archive holds `data/`,
`expected.json` (the objects as that release served them), a `backup.tar.gz` of the running machine, and `review.json`,
a review of its access. Its keys are generated for the fixture and protect nothing.
"""

import asyncio
import json
import os
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

import yaml

from moorage.core.meta import JsonObject, Key
from moorage.demo.example_files import with_passwords
from moorage.keystone.types import project, service
from moorage.kube import resources
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig

ROOT = Path(__file__).parents[2]
KEYSTONE = Key("openstack", "keystone")
RECORDED = (
    service.KIND.resource,
    project.KIND.resource,
    resources.SECRETS,
    resources.CONFIG_MAPS,
    resources.SERVICES,
    resources.PVCS,
)
ADMIN = {"name": "admin", "domain": {"id": "default"}}
IDENTITY = {"methods": ["password"], "password": {"user": {**ADMIN, "password": "change-me-please"}}}
LOGIN = {"auth": {"identity": IDENTITY, "scope": {"project": ADMIN}}}
PROJECT = {
    "apiVersion": project.KIND.resource.api_version,
    "kind": project.KIND.kind,
    "metadata": {"name": "survivor", "namespace": KEYSTONE.namespace},
    "spec": {"keystoneRef": {"name": KEYSTONE.name}, "domainName": "Default"},
}
ARCHIVED = ("data", "expected.json", "backup.tar.gz", "review.json")


def write_manifests(work: Path) -> None:
    example = work / "examples/keystone-ldap"
    texts = [with_passwords((example / name).read_text()) for name in ("10-secrets.yaml", "20-keystone.yaml")]
    (work / "cloud.yaml").write_text("---\n".join([*texts, yaml.safe_dump(PROJECT)]))


async def describe(work: Path) -> JsonObject:
    """Return what a later version must find in the running machine."""
    async with Client(load_kubeconfig(work / "data/kubeconfig")) as client:
        objects = {item.kind: list((await client.list(item, KEYSTONE.namespace)).items) for item in RECORDED}
        address = (await client.get(resources.SERVICES, KEYSTONE))["spec"]

    url = f"http://{address['clusterIP']}:{address['ports'][0]['port']}"
    [declared] = objects[project.KIND.kind]
    return {"objects": objects, "url": url, "login": LOGIN, "project": declared["status"]["projectID"]}


def record(version: str, work: Path) -> None:
    """Run a release in the empty directory `work` and archive its data."""
    source = subprocess.check_output(["git", "archive", f"v{version}"], cwd=ROOT)
    subprocess.run(["tar", "-x"], input=source, cwd=work, check=True)
    write_manifests(work)

    files = {"PYTHONPATH": "src", "KUBECONFIG": "data/kubeconfig", "OS_CLIENT_CONFIG_FILE": "clouds.yaml"}
    environment = os.environ | {name: str(work / file) for name, file in files.items()}

    def moorage(arguments: str) -> bytes:
        argv = [sys.executable, "-m", "moorage.cli", *arguments.split()]
        return subprocess.check_output(argv, cwd=work, env=environment)

    moorage("up --detach --data data")
    try:
        moorage("apply --wait -f cloud.yaml")
        moorage("keystone credentials --out clouds.yaml")
        (work / "review.json").write_bytes(moorage("keystone review --os-cloud moorage -f cloud.yaml -o json"))
        (work / "expected.json").write_text(json.dumps(asyncio.run(describe(work))))
        moorage("backup backup.tar.gz --data data")
    finally:
        moorage("down --data data")

    with tarfile.open(ROOT / "tests/compatibility" / f"data-{version}.tar.xz", "w:xz") as archive:
        for name in ARCHIVED:
            archive.add(work / name, name, filter=lambda item: None if "__pycache__" in item.name else item)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="moorage-fixture-") as directory:
        record(sys.argv[1], Path(directory))
