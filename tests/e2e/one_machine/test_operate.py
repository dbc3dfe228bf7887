"""Use, administer, back up and move a machine with real Keystone, OpenLDAP and the `openstack` command."""

import asyncio
import json
import os
import shlex
import sqlite3
import subprocess
from contextlib import closing
from functools import partial
from pathlib import Path

import aiohttp
import pytest
import yaml
from tests.cli.runner import run_moorage
from tests.e2e import example
from tests.e2e.cloud import KEYSTONE, cloud, holds
from tests.e2e.one_machine.machine import Machine, machine
from tests.real.glance import OpenStackClient, environment
from tests.real.ports import free_port
from tests.real.process import poll

from moorage.kube.resources import JOBS

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(600)]


def with_api(moorage_up, work):
    async def run():
        async with cloud(moorage_up.kubeconfig) as api:
            return await work(api)

    return asyncio.run(run())


def moorage(moorage_up, *words, code=0):
    done = run_moorage(words, moorage_up.folder, env={**os.environ, "KUBECONFIG": str(moorage_up.kubeconfig)})
    assert done.returncode == code, done.stdout + done.stderr
    return done


def accepts(moorage_up, token):
    async def check(api):
        try:
            return await api.validates(token)
        except aiohttp.ClientError:
            return False

    return with_api(moorage_up, check)


@pytest.fixture(scope="module")
def moorage_up(tmp_path_factory):
    """The LDAP example, with Keystone published before its Service exists."""

    async def attach(api):
        documents = example.manifests(running.directory)
        example.of_kind(documents, "Keystone")["spec"] |= example.QUICK
        await api.apply(documents)
        await api.ready(example.BACKEND)
        await api.until(KEYSTONE, "keystone", holds("Ready"))

    with machine(tmp_path_factory.mktemp("machine"), "--publish", f"openstack/keystone={free_port()}") as running:
        with_api(running, attach)
        yield running


def directory_users(folder: Path, **variables):
    openstack = OpenStackClient(environment() / "bin" / "openstack", folder)
    done = openstack.run("user", "list", "--domain", example.BACKEND, "-f", "json", **variables)
    assert done.returncode == 0, done.stderr
    return {row["Name"] for row in json.loads(done.stdout)}


def test_openstack_lists_directory_users_through_the_published_port(moorage_up, tmp_path):
    text = moorage(moorage_up, "keystone", "credentials", "-n", "openstack").stdout
    port = moorage_up.arguments[1].rpartition("=")[2]
    assert yaml.safe_load(text)["clouds"]["moorage"]["auth"]["auth_url"] == f"http://127.0.0.1:{port}/v3"
    (tmp_path / "clouds.yaml").write_text(text)
    assert "fry" in directory_users(tmp_path, OS_CLOUD="moorage")


def test_the_domain_of_another_user_overrides_that_of_the_credentials(moorage_up, tmp_path):
    (tmp_path / "clouds.yaml").write_text(moorage(moorage_up, "keystone", "credentials", "-n", "openstack").stdout)
    openstack = partial(OpenStackClient(environment() / "bin" / "openstack", tmp_path).run, OS_CLOUD="moorage")
    added = openstack("role", "add", "--user", "fry", "--user-domain", example.BACKEND, "--project", "admin", "reader")
    assert added.returncode == 0, added.stderr

    fry = ("--os-username", "fry", "--os-password", "fry", "--os-user-domain-name", example.BACKEND)
    done = openstack(*fry, "token", "issue")

    assert done.returncode == 0, done.stderr


def test_manage_purges_id_mappings_and_passes_on_a_failure(moorage_up):
    def mappings():
        [database] = moorage_up.data.glob("volumes/openstack/keystone-data/*/keystone.sqlite")
        with closing(sqlite3.connect(database, timeout=30)) as connection:
            return connection.execute("SELECT COUNT(*) FROM id_mapping").fetchone()[0]

    manage = ("keystone", "manage", "-n", "openstack", "--")
    moorage(moorage_up, *manage, "mapping_populate", "--domain-name", example.BACKEND)  # needs the domain's file
    assert mappings() > 1
    moorage(moorage_up, *manage, "mapping_purge", "--domain-name", example.BACKEND)
    assert mappings() == 0
    failed = moorage(moorage_up, *manage, "mapping_purge", "--domain-name", "$(POD_IP)", code=1)
    assert "Could not find domain: $(POD_IP)" in failed.stdout
    jobs = with_api(moorage_up, lambda api: api.client.list(JOBS, "openstack")).items
    assert not [job for job in jobs if "-manage-" in job["metadata"]["name"]]


def test_an_old_token_is_valid_after_a_restore_elsewhere_and_in_a_plain_copy(moorage_up, tmp_path):
    token = with_api(moorage_up, lambda api: api.project_admin_login()).token
    restored, copied = (Machine(tmp_path / name, moorage_up.directory) for name in ("restored", "copied"))
    moorage(moorage_up, "backup", tmp_path / "backup.tar.gz", "--data", moorage_up.data)
    moorage(moorage_up, "restore", tmp_path / "backup.tar.gz", "--data", restored.data)
    assert moorage_up.stop() == 0
    try:
        copied.folder.mkdir()
        subprocess.run(["cp", "-r", moorage_up.data, copied.data], check=True, umask=0o077)
        for other in (restored, copied):
            other.start()
            try:
                poll(partial(accepts, other, token), what="the old token is valid", limit=120)
                if other is restored:  # it publishes nothing, so the openrc has the ClusterIP
                    script = moorage(other, "keystone", "credentials", "--format", "openrc").stdout
                    exports = [shlex.split(line)[1] for line in script.splitlines() if line.startswith("export ")]
                    assert "fry" in directory_users(tmp_path, **dict(item.split("=", 1) for item in exports))
            finally:
                other.stop()
    finally:
        moorage_up.start()
        poll(partial(accepts, moorage_up, token), what="the original works again", limit=120)
