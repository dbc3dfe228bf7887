"""Magnum's API with its own paste file, and the settings that `configure magnum` prints. It has no conductor."""

import asyncio
import configparser
import os
from contextlib import ExitStack, contextmanager

import pytest
import requests
from tests.delegation.harness import running_service, spiffe_id
from tests.delegation.integrations.wsgi import SERVE
from tests.delegation.workloads.harness import CEILING, Issuer, grant, log_in
from tests.real import environments
from tests.real.ports import free_port
from tests.real.process import Command, running

from moorage.delegation.admin.snippets import Svid, snippets

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(600)]

CREATE_TABLES = """
import sys, sqlalchemy
from magnum.db.sqlalchemy import models
models.Base.metadata.create_all(sqlalchemy.create_engine(sys.argv[1]))
"""


@contextmanager
def magnum(folder, cloud, config):
    venv = environments.environment(environments.ROOT / "locks/magnum.txt")
    python = str(venv / "bin/python")
    database = f"sqlite:///{folder}/magnum.db"
    environments.run(python, "-c", CREATE_TABLES, database)

    files = {name: configparser.ConfigParser(interpolation=None) for name in ("magnum.conf", "api-paste.ini")}
    files["api-paste.ini"].read(venv / "etc/magnum/api-paste.ini")
    files["magnum.conf"].read_dict(
        {
            "DEFAULT": {"transport_url": "fake:/", "log_file": folder / "api.log"},
            "api": {"api_paste_config": folder / "api-paste.ini"},
            "database": {"connection": database},
            "keystone_authtoken": cloud.authtoken_options,
        }
    )

    for snippet in snippets("magnum", config, Svid(spiffe_id("magnum"), "unused", "unused", "unused"), "filter"):
        files[snippet.target].read_string(snippet.text)
    for name, content in files.items():
        with (folder / name).open("w") as file:
            content.write(file)

    port = free_port()
    argv = [python, "-c", SERVE, f"--config-file={folder}/magnum.conf", str(port), "magnum.wsgi.api:application"]
    env = {"PATH": os.defpath, "PYTHONPATH": str(environments.install_moorage_auth(venv, folder / "plugins"))}
    with running(Command("magnum", argv, folder, env), port=port, limit=180):
        yield f"http://127.0.0.1:{port}"


async def test_workload_is_logged_and_an_outage_spares_its_grantor(cloud, tmp_path):
    async def get(token, path="/v1/clusters"):
        return await asyncio.to_thread(requests.get, url + path, headers={"X-Auth-Token": token})

    member = cloud.user("member")
    cluster = Issuer()

    with ExitStack() as stack:
        async with running_service(cloud, tmp_path / "service", workloads=CEILING) as service:
            url = stack.enter_context(magnum(tmp_path, cloud, service.ctx.config))
            await grant(service, member, cluster.grantee())
            token = (await log_in(service, member.project_id, cluster)).headers["X-Subject-Token"]

            listed = await get(token)
            assert listed.status_code == 200, listed.text
            assert (await get(token[:-4])).status_code == 401

        assert (await get(member.token)).json() == {"clusters": []}
        assert (await get(None)).status_code == 401
        assert (await get(None, "/")).status_code == 200

    log = (tmp_path / "api.log").read_text()
    [line] = [line for line in log.splitlines() if "moorage_auth.actor" in line]
    assert f"actor={member.project_id}/csi " in line
    assert f"request={listed.headers['X-OpenStack-Request-ID']} " in line
    assert token not in log
