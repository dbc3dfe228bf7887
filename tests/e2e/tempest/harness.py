"""OpenStack's API test suite, Tempest, against examples/cinder with two Ceph backends and the backup service."""

import asyncio
import configparser
import contextlib
import os
import re
import subprocess
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

import yaml
from tests.e2e.cinder.deployment import CINDER, CinderDeployment, deployed, session
from tests.e2e.cloud import KEYSTONE, holds
from tests.e2e.example import ADMIN_PASSWORD
from tests.real.environments import ROOT, environment

from moorage.kube import resources

EXPECTED = yaml.safe_load(Path(__file__).with_name("expected.yaml").read_text())
EXCLUDED = {test for group in EXPECTED["excluded"] for test in group["tests"]}
BACKENDS = ("rbd-a", "rbd-b")
KEYSTONE_URL = "http://keystone.openstack.svc.cluster.local:5000"
WORKERS = 4
"""More than the cores, because volume tests mostly wait for a status."""
PASSWORD_RULES = {"lockout_failure_attempts": "2", "lockout_duration": "5", "unique_last_password_count": "2"}
"""The `[security_compliance]` options that Tempest expects of Keystone."""
SETTINGS = {
    "auth": {
        "admin_username": "admin",
        "admin_password": ADMIN_PASSWORD,
        "admin_project_name": "admin",
        "admin_domain_name": "Default",
        "create_isolated_networks": False,
    },
    "identity": {"uri_v3": f"{KEYSTONE_URL}/v3"},
    "identity-feature-enabled": {"security_compliance": True},
    # Neutron and Glance are absent too. Admitting that would lose whole classes, such as those of backups and snapshots,
    # although few of their tests use either service. Those few are excluded by name.
    "service_available": {"cinder": True, "neutron": True, "glance": True, "nova": False, "swift": False},
    "compute-feature-enabled": {"volume_multiattach": True},  # enables a retype test that needs no server
    "validation": {"run_validation": False},
    "volume": {
        "catalog_type": "block-storage",
        "min_microversion": "3.0",
        "max_microversion": "latest",
        "storage_protocol": "ceph",
        "build_timeout": 180,
        "backend_names": ",".join(BACKENDS),
        "manage_volume_ref": "source-name,volume-%s",
        "manage_snapshot_ref": "source-name,snapshot-%s",
    },
    "volume-feature-enabled": dict.fromkeys(("backup", "multi_backend", "manage_volume", "manage_snapshot"), True),
}
_PASSED = re.compile(r"^\{\d+\} tempest\.api\.(\S+) \[[\d.]+s\] \.\.\. ok$", re.MULTILINE)
_LISTED = re.compile(r"^tempest\.api\.([\w.]+)", re.MULTILINE)
_WITH_PRIVATE_NAMES = 'mount --bind hosts /etc/hosts && mount --bind nsswitch.conf /etc/nsswitch.conf && exec "$@"'
"""The catalog's names resolve only in pods, so Tempest gets a hosts file of its own, and no DNS."""


@dataclass(frozen=True)
class Results:
    """The outcome of one run. Test names start after `tempest.api.`."""

    succeeded: bool
    """False if a test failed, or the setup or cleanup of a class."""
    passed: set[str]
    output: str


@dataclass(frozen=True)
class Tempest:
    venv: Path
    folder: Path

    def configure(self, hosts: dict[str, str]) -> None:
        self.folder.mkdir(exist_ok=True)
        lines = [f"{address} {name}\n" for name, address in {"localhost": "127.0.0.1", **hosts}.items()]
        (self.folder / "hosts").write_text("".join(lines))
        (self.folder / "nsswitch.conf").write_text("hosts: files\n")
        self._write_settings({})
        [packages] = self.venv.glob("lib/python*/site-packages")
        # The tests of a class share resources, so they stay in one worker.
        discovery = {"test_path": packages / "tempest" / "api", "top_dir": packages, "group_regex": r"([^\.]*\.)*"}
        _write_ini(self.folder / ".stestr.conf", {"DEFAULT": discovery})
        self._stestr("init").check_returncode()

    def tests(self, api: str) -> set[str]:
        listing = self._stestr("list", f"^tempest.api.{api}").stdout
        found = set(_LISTED.findall(listing))
        assert found, listing  # an empty selection would run all of Tempest
        return found

    def run(self, api: str, tests: Iterable[str]) -> Results:
        # An identity test looks for each available service in the catalog.
        available = {**SETTINGS["service_available"], "glance": api == "volume"}
        self._write_settings({"service_available": available})
        selection = self.folder / "selection"
        selection.write_text("".join(rf"^tempest\.api\.{re.escape(test)}\b" + "\n" for test in tests))
        done = self._stestr("run", f"--concurrency={WORKERS}", f"--include-list={selection}")
        return Results(done.returncode == 0, set(_PASSED.findall(done.stdout)), done.stdout)

    def _write_settings(self, overrides: dict) -> None:
        paths = {"DEFAULT": {"log_file": "tempest.log"}, "oslo_concurrency": {"lock_path": self.folder / "locks"}}
        _write_ini(self.folder / "tempest.conf", SETTINGS | paths | overrides)

    def _stestr(self, *words: str) -> subprocess.CompletedProcess[str]:
        argv = ["unshare", "--mount", "sh", "-c", _WITH_PRIVATE_NAMES, "-", "stestr", *words]
        variables = {
            "PATH": f"{self.venv / 'bin'}:{os.defpath}",
            "TEMPEST_CONFIG_DIR": str(self.folder),
            "TEMPEST_CONFIG": "tempest.conf",
        }
        return subprocess.run(
            argv,
            cwd=self.folder,
            env=variables,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )


def _write_ini(path: Path, sections: dict) -> None:
    parser = configparser.ConfigParser(interpolation=None)
    parser.read_dict(sections)
    with path.open("w") as file:
        parser.write(file)


async def _prepare_cloud(deployment: CinderDeployment) -> None:
    """Set Keystone's password rules, and attach backends that each have their own pool and Ceph user."""
    async with session(deployment) as api:
        rules = {"extraConfig": {"security_compliance": PASSWORD_RULES}}
        await api.client.patch(KEYSTONE, api.key("keystone"), {"spec": rules})
        await api.migrate_to(["RBD", "NFS"])
        for name in BACKENDS:
            deployment.ceph.create_pool(name)
            await api.store_key(name, deployment.ceph.create_user(name, name))
            await api.attach(name, "rbd", deployment.pool(name, name))
        for name in BACKENDS:
            await api.up(name)
        await api.until(CINDER, "cinder", holds("Ready"))
        await api.until(KEYSTONE, "keystone", holds("Ready"))
        await api.rolled()


def _register_empty_network_service(deployment: CinderDeployment) -> None:
    """Tempest looks up a project's security groups before it deletes the project, and accepts a 404 response."""
    deployment.openstack("service", "create", "--name", "none", "network")
    deployment.openstack("endpoint", "create", "network", "public", f"{KEYSTONE_URL}/not-found")


async def _service_addresses(deployment: CinderDeployment) -> dict[str, str]:
    async with session(deployment) as api:
        services = (await api.client.list(resources.SERVICES, api.namespace)).items
    return {f"{item['metadata']['name']}.openstack.svc.cluster.local": item["spec"]["clusterIP"] for item in services}


@contextlib.contextmanager
def configured(folder: Path) -> Iterator[Tempest]:
    """Deploy the cloud, and yield Tempest configured for it."""
    tempest = Tempest(environment(ROOT / "locks" / "tempest.txt"), folder / "tempest")
    with deployed(folder) as deployment:
        asyncio.run(_prepare_cloud(deployment))
        _register_empty_network_service(deployment)
        tempest.configure(asyncio.run(_service_addresses(deployment)))
        yield tempest
