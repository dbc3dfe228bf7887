"""The check of exchanges against Pocket-ID's OpenAPI document catches mistakes of a client and of the fake."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from tests.fakes.pocketid import LAST_2X, LATEST, Fake, server
from tests.fakes.pocketid.exchange import Request
from tests.fakes.pocketid.openapi import SETTING, UNDOCUMENTED, VIOLATIONS, document_of
from tests.fakes.pocketid.routes import routes

pytestmark = pytest.mark.skipif(not os.environ.get(SETTING), reason=f"{SETTING} names no document")


async def exchange(fake, line, body=None, key="", **query):
    """Send a request, and return its status and violations."""
    headers = {"x-api-key": key or fake.api_key, "content-type": "application/json"}
    content = b"" if body is None else json.dumps(body).encode()
    response, _ = await server.handle_request(fake, Request(*line.split(), query, headers, content))

    found, VIOLATIONS[:] = "\n".join(VIOLATIONS), []
    return response.status, found


async def test_correct_exchanges_pass():
    fake = Fake(LATEST)
    assert await exchange(fake, "POST /api/admin/clients", {"id": "app", "name": "app"}) == (201, "")
    assert await exchange(fake, "PATCH /api/admin/clients/app", {"notes": None, "tokenSigningAlg": ""}) == (200, "")
    assert await exchange(fake, "GET /api/admin/clients/other") == (404, "")


@pytest.mark.parametrize(
    ("line", "body", "named"),
    [
        ("POST /api/admin/clients", {"name": "app", "description": "the name in 2.x"}, "description"),
        ("POST /api/admin/clients", {"name": "app", "credentials": {"federatedIdentities": [{"iss": "x"}]}}, "iss"),
        ("POST /api/admin/clients", {"notes": "no name"}, '"name" is a required'),
        ("POST /api/admin/clients", {"name": "app", "isPublic": "true"}, "request.isPublic"),
        ("POST /api/admin/clients", None, "no body"),
        ("PATCH /api/admin/clients/app", {"description": None}, "description"),
        ("GET /api/oidc/clients", None, "no such operation"),
        ("PATCH /api/admin/apis/x/permissions", {}, "no such operation"),
    ],
)
async def test_wrong_request_is_caught(line, body, named):
    _, found = await exchange(Fake(LATEST), line, body)
    assert named in found


@pytest.mark.parametrize("query", [{"page": "1"}, {"sort[column]": "description"}])
async def test_wrong_parameter_is_caught(query):
    _, found = await exchange(Fake(LATEST), "GET /api/admin/clients", **query)
    assert "parameter" in found


async def test_member_of_a_later_release_is_caught():
    body = {"endpoint": "https://scim.example", "clientId": "app", "skipGroups": True}
    assert await exchange(Fake("3.2.0"), "POST /api/admin/scim/service-provider", body) == (404, "")
    assert "skipGroups" in (await exchange(Fake("3.1.0"), "POST /api/admin/scim/service-provider", body))[1]


async def test_value_beyond_a_limit_must_be_refused(monkeypatch):
    body = {"name": "x" * 51}
    assert await exchange(Fake(LATEST), "POST /api/admin/clients", body) == (400, "")

    monkeypatch.setattr("tests.fakes.pocketid.clients.check_length", lambda *_: None)
    assert "request.name" in (await exchange(Fake(LATEST), "POST /api/admin/clients", body))[1]


async def test_wrong_response_is_caught():
    fake = Fake(LATEST)
    fake.serialize.level = (2, 19)
    _, found = await exchange(fake, "POST /api/admin/clients", {"name": "app"})
    assert "'description' was unexpected" in found
    assert '"notes" is a required' in found


@pytest.mark.parametrize(("checked", "named"), [((), "admitted"), (("apis:read",), "demanded")])
async def test_wrong_scope_is_caught(monkeypatch, checked, named):
    fake, admit = Fake(LATEST), server.admit_scopes
    key = fake.scoped_key(["users:read"])
    assert await exchange(fake, "GET /api/admin/clients", key=key) == (403, "")

    monkeypatch.setattr(server, "admit_scopes", lambda caller, _scopes: admit(caller, checked))
    assert named in (await exchange(fake, "GET /api/admin/clients", key=key))[1]


async def test_old_request_may_fail_after_an_upgrade():
    fake = Fake(LAST_2X)
    fake.upgrade(LATEST)
    assert await exchange(fake, "GET /api/oidc/clients") == (404, "")
    assert "no such operation" in (await exchange(fake, "GET /api/clients"))[1]


@pytest.mark.parametrize("minor", range(7))
def test_every_route_has_the_documented_scopes(minor):
    document = document_of((3, minor))
    for route in routes((3, minor)):
        if route.template == "/authorize" or UNDOCUMENTED.fullmatch(f"{route.method} {route.template}"):
            continue
        operation = document.operation(route.method, route.template)
        documented = {tuple(scopes) for way in operation.get("security", ()) for scopes in way.values()}
        assert documented == ({route.scopes} - {None}), route


@pytest.mark.slow
def test_violation_fails_the_test_that_caused_it(tmp_path):
    (tmp_path / "test_probe.py").write_text(
        "from tests.fakes.pocketid.openapi import VIOLATIONS\n"
        "def test_guilty(): VIOLATIONS.append('GET /api/wrong')\n"
        "def test_innocent(): pass\n"
    )
    command = [sys.executable, "-m", "pytest", "-p", "tests.fakes.pocketid.plugin", "-q", "-rE", str(tmp_path)]
    result = subprocess.run(command, cwd=Path(__file__).parents[3], capture_output=True, text=True, check=False)
    assert result.returncode == 1
    assert "test_guilty" in result.stdout
    assert "test_innocent" not in result.stdout
