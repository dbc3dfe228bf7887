"""Octavia's API with the settings that `configure octavia` prints. It has no-op drivers, and no workers."""

import asyncio
import configparser
import os
import uuid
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

CONF = """\
[DEFAULT]
transport_url = fake:/
[api_settings]
enabled_provider_drivers = noop_driver:No-op
default_provider_driver = noop_driver
[controller_worker]
network_driver = network_noop_driver
[database]
# SQLite has no pool.
pool_timeout =
[certificates]
cert_manager = local_cert_manager
"""
CREATE_TABLES = """
import sys, sqlalchemy
from octavia.db import base_models, models
rows = {models.ProvisioningStatus: "PENDING_CREATE", models.OperatingStatus: "OFFLINE", models.LBTopology: "SINGLE"}
with sqlalchemy.create_engine(sys.argv[1]).begin() as connection:
    base_models.BASE.metadata.create_all(connection)
    for model, name in rows.items():
        connection.execute(sqlalchemy.insert(model).values(name=name))
"""


@contextmanager
def octavia(folder, cloud, config):
    venv = environments.environment(environments.ROOT / "locks/octavia.txt")
    python = str(venv / "bin/python")
    database = f"sqlite:///{folder}/octavia.db"
    environments.run(python, "-c", CREATE_TABLES, database)

    conf = configparser.ConfigParser(interpolation=None)
    conf.read_string(CONF)
    conf.read_dict({"database": {"connection": database}, "keystone_authtoken": cloud.authtoken_options})
    conf["DEFAULT"]["log_file"] = str(folder / "api.log")
    for snippet in snippets("octavia", config, Svid(spiffe_id("octavia"), "unused", "unused", "unused"), "filter"):
        conf.read_string(snippet.text)
    with (folder / "octavia.conf").open("w") as file:
        conf.write(file)

    port = free_port()
    argv = [python, "-c", SERVE, f"--config-file={folder}/octavia.conf", str(port), conf["uwsgi"]["module"]]
    env = {"PATH": os.defpath, "PYTHONPATH": str(environments.install_moorage_auth(venv, folder / "plugins"))}
    with running(Command("octavia", argv, folder, env), port=port, limit=180):
        yield f"http://127.0.0.1:{port}"


async def test_workload_creates_a_load_balancer_and_an_outage_spares_its_grantor(cloud, tmp_path):
    async def call(token, method="GET", path="/v2/lbaas/loadbalancers", **options):
        return await asyncio.to_thread(requests.request, method, url + path, headers={"X-Auth-Token": token}, **options)

    member = cloud.user("member")
    cluster = Issuer()

    with ExitStack() as stack:
        async with running_service(cloud, tmp_path / "service", workloads=CEILING) as service:
            url = stack.enter_context(octavia(tmp_path, cloud, service.ctx.config))
            await grant(service, member, cluster.grantee())
            token = (await log_in(service, member.project_id, cluster)).headers["X-Subject-Token"]

            created = await call(token, "POST", json={"loadbalancer": {"vip_subnet_id": str(uuid.uuid4())}})
            assert created.status_code == 201, created.text
            assert (await call(token[:-4])).status_code == 401

        [balancer] = (await call(member.token)).json()["loadbalancers"]
        assert balancer["project_id"] == member.project_id
        assert (await call(None)).status_code == 401
        assert (await call(None, path="/")).status_code == 200

    assert f"request={created.headers['X-OpenStack-Request-ID']} method=POST" in (tmp_path / "api.log").read_text()
