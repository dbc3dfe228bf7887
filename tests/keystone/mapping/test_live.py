"""The engine predicts the responses of a running Keystone."""

import json
import urllib.request
from http.client import RemoteDisconnected
from typing import Any
from urllib.error import HTTPError

import pytest
from tests.real.keystone import PASSWORD, Keystone
from tests.real.login import DEFAULT_DOMAIN, login_body

from moorage.keystone.mapping.engine import BAD_GATEWAY, login

A, G = {"type": "HTTP_OIDC_SUB"}, {"type": "HTTP_OIDC_GROUPS"}
NAMED = {"user": {"name": "{0}"}}
SAMPLES: dict[str, tuple[Any, dict[str, str]]] = {
    "plain": ([{"remote": [A], "local": [NAMED]}], {"SUB": "alice"}),
    "no rule matches": ([{"remote": [A, G], "local": [NAMED]}], {"SUB": "alice"}),
    "an index that is not there": ([{"remote": [A], "local": [{"user": {"name": "{1}"}}]}], {"SUB": "alice"}),
    "a brace": ([{"remote": [A], "local": [{"user": {"name": "{"}}]}], {"SUB": "alice"}),
    "groups without domain": ([{"remote": [A, G], "local": [NAMED, {"groups": "{1}"}]}], {"SUB": "alice", "GROUPS": "a;b"}),
    "nobody": ([{"remote": [A], "local": [{"group": {"name": "g", "domain": {"id": "default"}}}]}], {"SUB": "alice"}),
    "a group name that is not there": ([{"remote": [A], "local": [{**NAMED, "group": {"name": "g", "domain": {"id": "default"}}}]}], {"SUB": "alice"}),
    "a local user without domain": ([{"remote": [A], "local": [{"user": {"name": "{0}", "type": "local"}}]}], {"SUB": "alice"}),
    "a domain without name": ([{"remote": [A], "local": [{"user": {"name": "{0}", "domain": {}}}]}], {"SUB": "alice"}),
    "a bad expression": ([{"remote": [{**A, "any_one_of": ["["], "regex": True}, A], "local": [NAMED]}], {"SUB": "alice"}),
    "an empty value": ([{"remote": [A], "local": [NAMED]}], {"SUB": ""}),
    "a project": ([{"remote": [A], "local": [{**NAMED, "projects": [{"name": "lab", "roles": []}]}]}], {"SUB": "alice"}),
}  # fmt: skip


class Api:
    """Keystone's API as its administrator."""

    def __init__(self, url: str) -> None:
        self.url, self.token = url, ""
        scope = {"project": {"name": "admin", "domain": DEFAULT_DOMAIN}}
        _, headers, _ = self.request("POST", "/auth/tokens", login_body("admin", PASSWORD, DEFAULT_DOMAIN, scope))
        self.token = headers["X-Subject-Token"]

    def request(self, method: str, path: str, body: Any = None, **headers: str) -> tuple[int, Any, Any]:
        """Return the status, headers and body, including for an error status."""
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(
            self.url + path, data, {"Content-Type": "application/json"} | headers, method=method
        )
        if self.token:
            request.add_header("X-Auth-Token", self.token)
        try:
            with urllib.request.urlopen(request, timeout=60) as response:
                return response.status, response.headers, json.loads(response.read() or b"null")
        except HTTPError as error:
            with error:
                return error.code, error.headers, json.loads(error.read() or b"null")
        except RemoteDisconnected:
            return BAD_GATEWAY, {}, "no answer"


@pytest.fixture(scope="module")
def api(real_keystone: Keystone) -> Api:
    """An identity provider with one mapping and the protocol `mapped`."""
    served = Api(real_keystone.url)
    base = "/OS-FEDERATION"
    rules = SAMPLES["plain"][0]
    for path, body in (
        ("/mappings/m", {"mapping": {"rules": rules}}),
        ("/identity_providers/i", {"identity_provider": {"enabled": True}}),
        ("/identity_providers/i/protocols/mapped", {"protocol": {"mapping_id": "m"}}),
    ):
        assert served.request("PUT", base + path, body)[0] == 201
    return served


def _login(api: Api, rules: Any, claims: dict[str, str]) -> tuple[int, Any]:
    assert api.request("PATCH", "/OS-FEDERATION/mappings/m", {"mapping": {"rules": rules}})[0] == 200
    headers = {f"OIDC-{key}": value for key, value in claims.items()}
    status, _, body = api.request("GET", "/OS-FEDERATION/identity_providers/i/protocols/mapped/auth", None, **headers)
    return status, body


@pytest.mark.parametrize("name", SAMPLES)
def test_login_status_and_user_match_the_prediction(api: Api, name: str) -> None:
    rules, claims = SAMPLES[name]
    status, body = _login(api, rules, claims)
    predicted = login(rules, {f"HTTP_OIDC_{key}": value for key, value in claims.items()})
    assert status == (predicted.failure.code if predicted.failure else 201), body
    if predicted.failure is None:
        assert body["token"]["user"]["name"] == predicted.user["name"]


@pytest.mark.parametrize(
    ("local", "status"),
    [
        ({"group": {"id": "nowhere"}}, 500),
        ({"group": {"name": "staff", "domain": {"name": "nowhere"}}}, 404),
        ({"groups": "staff", "domain": {"id": "nowhere"}}, 201),
    ],
)
def test_missing_groups_and_domains_are_not_predicted(api: Api, local: Any, status: int) -> None:
    """Keystone silently drops an unknown group name, but fails on an unknown group ID or domain name."""
    rules = [{"remote": [A], "local": [{**NAMED, **local}]}]
    assert login(rules, {"HTTP_OIDC_SUB": "alice"}).failure is None
    assert _login(api, rules, {"SUB": "alice"})[0] == status
