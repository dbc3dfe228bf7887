"""The service account's password changes while the service runs."""

import os
import uuid

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer
from tests.delegation.harness import configure
from tests.real.keystone import PASSWORD

from moorage.delegation.identity import account
from moorage.http.client import Calls
from moorage.openstack.identity.errors import Unauthorized


class Logins:
    """Accepts one password, and records every attempt. An attempt begins with an unscoped login."""

    def __init__(self):
        self.attempts = []
        self.set_password(PASSWORD)

    def set_password(self, password):
        self.password, self.token = password, uuid.uuid4().hex

    async def handle(self, request):
        if request.method == "GET":
            return web.json_response({}, status=200 if request.headers["X-Auth-Token"] == self.token else 401)
        auth = (await request.json())["auth"]
        password = auth["identity"]["password"]["user"]["password"]
        if auth["scope"] == "unscoped" or password != self.password:
            self.attempts.append(password)
        if password != self.password:
            return web.json_response({}, status=401)
        body = {"token": {"expires_at": "9000-01-01T00:00:00Z"}}
        return web.json_response(body, status=201, headers={"X-Subject-Token": self.token})


@pytest.fixture
async def keystone(tmp_path, monkeypatch):
    monkeypatch.setattr(account, "_REVOCATION_SECONDS", 0)
    keystone = Logins()
    async with RawTestServer(keystone.handle) as server, Calls() as http:
        options = configure(tmp_path, str(server.make_url("/v3"))).keystone
        client = account.Account(options, http)
        keystone.file, keystone.read = options.password_file, lambda: client.call("GET", "/roles")
        await keystone.read()
        keystone.attempts.clear()
        yield keystone


async def assert_refused(keystone):
    for _ in range(5):
        with pytest.raises(Unauthorized, match="password_file"):
            await keystone.read()


async def test_changing_the_file_first_fails_no_request(keystone):
    keystone.file.write_text("new")
    await keystone.read()
    keystone.set_password("new")
    await keystone.read()
    assert keystone.attempts == ["new"]


async def test_the_previous_password_is_used_until_keystone_has_the_new_one(keystone):
    keystone.file.write_text("new")
    for password in (PASSWORD, "new"):
        keystone.set_password(password)
        await keystone.read()
    assert keystone.attempts == ["new", PASSWORD, "new"]


async def test_a_refused_password_waits_for_the_file_to_change(keystone, advance):
    keystone.set_password("new")
    await assert_refused(keystone)
    advance(600)
    keystone.file.with_name("draft").write_text("wrong")
    keystone.file.with_name("draft").replace(keystone.file)
    await assert_refused(keystone)
    keystone.file.write_text("new")
    await keystone.read()
    assert keystone.attempts == [PASSWORD, "wrong", "new"]


@pytest.mark.parametrize("trigger", ["time", "touch"])
async def test_a_refused_password_is_tried_again(keystone, advance, trigger):
    keystone.set_password(None)
    await assert_refused(keystone)
    keystone.set_password(PASSWORD)
    if trigger == "time":
        advance(account.RETRY_REFUSED.total_seconds())
    else:
        os.utime(keystone.file, (1, 1))
    await keystone.read()
    assert keystone.attempts == [PASSWORD, PASSWORD]


async def test_a_missing_file_keeps_the_password(keystone):
    keystone.file.unlink()
    keystone.set_password(PASSWORD)
    await keystone.read()
    assert keystone.attempts == [PASSWORD]


async def test_a_password_that_has_worked_gets_only_one_early_retry(keystone, advance):
    keystone.set_password(None)
    for _ in range(10):
        await assert_refused(keystone)
        advance(60)
    assert keystone.attempts == [PASSWORD, PASSWORD]
