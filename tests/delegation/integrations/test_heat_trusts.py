"""In released Heat, only Keystone's own 404 shows that a trust is gone or was refused."""

import json
import subprocess

import pytest
from tests.delegation.proxy_responses import PROXY_RESPONSES
from tests.real.environments import ROOT
from tests.real.heat import environment

pytestmark = pytest.mark.acceptance
KEYSTONES_404 = 404, {"error": {"code": 404, "title": "Not Found", "message": "Could not find trust."}}
SCRIPT = """
import json, sys
from types import SimpleNamespace
from keystoneauth1.session import Session
from keystoneauth1.token_endpoint import Token
from keystoneclient.v3.client import Client
from moorage_auth.heat.backend import GrantBackend
from moorage_auth.heat.issuer import _attempt

def outcome(action):
    try:
        action()
    except Exception as error:
        return type(error).__name__
    return "done"

def backend(url):
    context = SimpleNamespace(roles=[], auth_token_info=None)
    context.trusts_auth_plugin = SimpleNamespace(get_user_id=lambda _: "heat")
    client = Client(session=Session(Token(url, "token"), verify=sys.argv[1]))
    return type("Backend", (GrantBackend,), {"context": context, "client": client, "session": None, "__init__": lambda _: None})()

def create(url):
    with _attempt("create a trust"):
        backend(url).create_keystone_trust("user", "project")

print(json.dumps([[outcome(lambda: backend(url).delete_trust("t")), outcome(lambda: create(url))] for url in sys.argv[2:]]))
"""


def test_proxys_error_neither_deletes_nor_refuses_a_trust(peer):
    responses = [KEYSTONES_404, *PROXY_RESPONSES.values()]
    for index, response in enumerate(responses):
        peer.routes[f"/{index}/OS-TRUST/trusts"] = peer.routes[f"/{index}/OS-TRUST/trusts/t"] = response

    argv = [environment() / "bin/python", "-c", SCRIPT, peer.ca, *(f"{peer.url}/{n}" for n in range(len(responses)))]
    output = subprocess.check_output(argv, env={"PYTHONPATH": str(ROOT / "packages/moorage-auth/src")})

    own, *foreign = json.loads(output)
    assert own == ["done", "Refused"]
    assert {deletion for deletion, _ in foreign} == {"NotFound", "ServiceUnavailable"}
    assert {creation for _, creation in foreign} == {"Unavailable"}
