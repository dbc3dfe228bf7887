"""Grants that release 0.8.0 created under its defaults keep working, with and without the lines that `lint` lists."""

import asyncio
import re
import subprocess
from contextlib import ExitStack
from types import SimpleNamespace

import aiohttp
import pytest
from tests.compatibility.checkouts import COMMAND, ROOT, check_out, python
from tests.delegation.harness import Service, configure, spiffe_id
from tests.delegation.workloads import harness as workloads
from tests.real.delegation.cloud import running_cloud
from tests.real.etcd import etcd
from tests.real.process import Command, running

from moorage.app.offline.lint import lint_files

pytestmark = pytest.mark.acceptance
IDS = {"repository_id": "74", "repository_owner_id": "65"}
JOB = {"name": "deploy", "issuer": "github", "subject": "repo:a/b:environment:production", "claims": IDS}


@pytest.fixture(scope="module")
def cloud(tmp_path_factory):
    with running_cloud(tmp_path_factory.mktemp("keystone")) as running_keystone:
        yield running_keystone


@pytest.fixture(scope="module")
def earlier(tmp_path_factory):
    return check_out("0.8.0", tmp_path_factory.mktemp("release"))


class Node(Service):
    def __init__(self, config, cloud, directory, session):
        super().__init__(SimpleNamespace(config=config), cloud, directory, session)
        self.conf = directory / "delegation.conf"
        self.process = ExitStack()

    def restart(self, release):
        self.process.close()
        argv = python(release, COMMAND, "delegation", "serve", "--config", self.conf)
        port = self.ctx.config.interface_public.tcp_address.port
        self.process.enter_context(running(Command("node", argv, self.directory), port=port))

    async def run(self, release, *words):
        argv = python(release, COMMAND, "delegation", *words)
        return (await asyncio.to_thread(subprocess.run, argv, capture_output=True, text=True, check=True)).stderr

    async def grant_of_deleted_credential(self, user):
        credential_id, token = user.application_credential(unrestricted=True)
        grant = await self.grant(user, token=token)
        self.cloud.call("DELETE", f"/users/{user.id}/application_credentials/{credential_id}")
        return grant

    def write_listed_lines(self):
        findings = lint_files([str(self.conf)], (), upgrade=True).findings
        lines = [re.search("write `(.*)`", finding.message)[1] for finding in findings]
        self.conf.write_text(self.conf.read_text() + "\n".join(["[delegation]", *lines]))


@pytest.fixture
def github():
    return workloads.Issuer(subject=JOB["subject"], **IDS)


@pytest.fixture
async def node(cloud, earlier, github, tmp_path):
    connector = aiohttp.TCPConnector(force_close=True)  # no connection outlives a restart
    async with workloads.serving_keys(github, tmp_path) as keys, aiohttp.ClientSession(connector=connector) as session:
        with etcd(tmp_path / "etcd") as store:
            sections = {
                "storage": {"backend": "etcd", "endpoints": store.url, "timeout": 20},
                "workloads": workloads.CEILING,
                "workload_issuer.github": {"preset": "github", **keys.options},
            }
            directory = tmp_path / "service"
            node = Node(configure(directory, cloud.url, **sections), cloud, directory, session)
            await node.run(earlier, "init", directory)
            with node.process:
                yield node


@pytest.mark.parametrize("writes_lines", [False, True])
async def test_existing_grants_keep_working(node, cloud, earlier, github, writes_lines):
    admin = cloud.user("admin")
    member = cloud.user("member")
    if writes_lines:
        node.write_listed_lines()

    node.restart(earlier)
    await node.register()
    privileged = await node.grant(admin)
    rotated = await node.grant_of_deleted_credential(member)
    any_branch = await workloads.grant(node, member, JOB)
    issued = await node.redeem(privileged)
    assert "admin" in issued["scope"].split()

    node.restart(ROOT)

    redeemed = await node.redeem(privileged)
    assert redeemed["scope"] == (await node.introspect(issued.token))["scope"] == issued["scope"]
    assert (await node.redeem(rotated)).status == 200
    assert (await workloads.log_in(node, member.project_id, github, "deploy")).status == 201

    report = await node.run(ROOT, "check", "--config", node.conf)
    assert "client default/heat" in report
    assert any_branch["id"] in report
    assert (rotated["id"] in report) != writes_lines

    # What is new gets the protections, unless the lines turn them off.
    assert (await node.redeem(await node.grant_of_deleted_credential(member))).status == (200 if writes_lines else 403)
    assert ("actor:service" in redeemed.claims["openstack_context"]["roles"]) != writes_lines
    assert (await workloads.create_grant(node, member, JOB)).status == 400

    await node.register("glance")
    assert "admin" not in (await node.redeem(await node.grant(admin, "glance"), svid=spiffe_id("glance")))["scope"]

    recent = await node.grant(member)
    node.restart(earlier)

    assert (await node.redeem(privileged))["scope"] == issued["scope"]
    assert {(await node.redeem(grant)).status for grant in (rotated, recent)} == {200}
    assert (await workloads.log_in(node, member.project_id, github, "deploy")).status == 201
