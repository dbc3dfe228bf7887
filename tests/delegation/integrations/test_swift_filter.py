"""Real Swift behind the offline filter, as `moorage delegation configure swift` sets it up."""

import configparser
from asyncio import to_thread
from contextlib import ExitStack

import pytest
import requests
from tests.delegation.harness import spiffe_id
from tests.real.keystone import PASSWORD
from tests.real.swift import swift

from moorage.delegation.admin.snippets import Svid, snippets

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(600)]


def filter_options(service):
    svid = Svid(spiffe_id("swift"), "svid.pem", "svid.key", "bundle.pem")
    [printed] = snippets("swift", service.ctx.config, svid, "filter")
    parser = configparser.ConfigParser(interpolation=None)
    parser.read_string(printed.text)

    account = service.cloud.account
    login = {"auth_type": "password", "user_id": account.id, "password": PASSWORD, "project_id": account.project_id}
    keystone = {"auth_url": service.cloud.url, "www_authenticate_uri": service.cloud.url}
    return {**parser["filter:authtoken"], **login, **keystone}


async def test_swifts_log_names_the_actor(service, alice, tmp_path):
    grant = await service.grant(alice)
    headers = {"X-Auth-Token": (await service.redeem(grant)).token}

    with ExitStack() as stack:
        url = await to_thread(stack.enter_context, swift(tmp_path / "swift", filter_options(service)))
        response = await to_thread(requests.put, f"{url}/v1/AUTH_{alice.project_id}/backups", headers=headers)

    [line] = (line for line in (tmp_path / "swift/proxy.log").read_text().splitlines() if "actor=" in line)
    expected = {f"actor={spiffe_id('heat')}", f"request={response.headers['X-Trans-Id']}", "status=201"}
    assert expected <= set(line.split())
