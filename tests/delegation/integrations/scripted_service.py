"""A stand-in for the filter's transport, with responses that a test chooses."""

import copy
import hashlib
import time
from urllib.parse import parse_qs

from tests.delegation.integrations.forged import BASE, KEYS

from moorage_auth.exceptions import Unavailable
from moorage_auth.transport import Transport

JWKS = "/v4/oauth2/a/jwks"
LIST = "/v4/oauth2/a/jwks/revocation"
CHECK = "/v3/auth/tokens"
CHECK_WITHOUT_CATALOG = "/v3/auth/tokens?nocatalog"
EXPIRED = "/v3/auth/tokens?allow_expired=1"
REFUSED = 404, {"error": {"error": "not_found"}}


def live_token(*role_ids):
    catalog = [{"id": "s", "type": "image", "endpoints": []}]
    return {"token": {"roles": [{"id": role_id} for role_id in role_ids], "catalog": catalog}}


LIVE_TOKEN = live_token("member")


class ScriptedService:
    """`routes` maps a path to `(status, body)`, or to a function that returns that."""

    describe_token = Transport.describe_token

    def __init__(self):
        self.endpoint = BASE
        self.requests = []
        self.is_down = False
        self.changes = []
        self.key_ids = ["a"]
        self.clock_error = 0
        self.routes = {
            JWKS: (200, {"keys": [key.as_dict(private=False) for key in (KEYS["a"], KEYS["next"])]}),
            LIST: self._revocation_list,
            CHECK: (200, LIVE_TOKEN),
            CHECK_WITHOUT_CATALOG: (200, LIVE_TOKEN),
            EXPIRED: (200, LIVE_TOKEN),
        }

    def request(self, method, path, headers=None):
        assert method == "GET"
        if path.startswith(JWKS):
            path, query = path.split("?")
            [self._after] = parse_qs(query, keep_blank_values=True)["after"]

        self.requests.append((path, headers))
        if self.is_down:
            raise Unavailable("The service is down")

        route = self.routes.get(path, REFUSED)
        return copy.deepcopy(route() if callable(route) else route)

    def count(self, *paths):
        return sum(requested in paths for requested, _ in self.requests)

    @property
    def checks(self):
        return self.count(CHECK, CHECK_WITHOUT_CATALOG)

    def answer_checks(self, response):
        self.routes[CHECK] = self.routes[CHECK_WITHOUT_CATALOG] = response

    def list_change(self, subject):
        self.changes.append(hashlib.sha256(subject.encode()).hexdigest()[:16])

    def _revocation_list(self):
        return 200, {
            "revoked_jtis": ["revoked"],
            "key_ids": self.key_ids,
            "changes": self.changes[int(self._after or 0) :],
            "cursor": str(len(self.changes)),
            "time": time.time() + self.clock_error,
        }
