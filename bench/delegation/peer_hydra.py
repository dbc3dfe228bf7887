"""Ory Hydra on PostgreSQL, with one client that authenticates with `private_key_jwt` and gets ES256 access tokens."""

import secrets
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import quote

import aiohttp
import requests
from joserfc import jwt
from joserfc.jwk import ECKey
from tests.real.database import NAME, USER
from tests.real.etcd import CACHE, built
from tests.real.ports import free_port
from tests.real.postgres import postgres
from tests.real.process import Command, running

from moorage.delegation.tokens.request import JWT_BEARER

_CLIENT = "service"


@dataclass(frozen=True)
class Hydra:
    url: str
    key: ECKey

    async def token(self, session: aiohttp.ClientSession) -> aiohttp.ClientResponse:
        endpoint, now = f"{self.url}/oauth2/token", int(time.time())
        claims = {"iss": _CLIENT, "sub": _CLIENT, "aud": endpoint, "jti": secrets.token_hex(16), "exp": now + 300}
        assertion = jwt.encode({"alg": "ES256", "kid": "key"}, claims, self.key)
        form = {"grant_type": "client_credentials", "client_assertion_type": JWT_BEARER, "client_assertion": assertion}
        async with session.post(endpoint, data=form) as response:
            await response.read()
            return response


@contextmanager
def hydra(folder: Path) -> Iterator[Hydra]:
    program, public, admin = built(CACHE / "hydra-2.3.0/bin/hydra"), free_port(), free_port()
    with postgres(folder / "postgres") as database:
        login = f"{USER}:{quote(database.password, safe='')}"
        environment = {
            # Hydra hangs under load with its default pool.
            "DSN": f"postgres://{login}@127.0.0.1:{database.port}/{NAME}?sslmode=disable&max_conns=40&max_idle_conns=40",
            "SECRETS_SYSTEM": secrets.token_hex(16),
            "URLS_SELF_ISSUER": f"http://127.0.0.1:{public}",
            "SERVE_PUBLIC_HOST": "127.0.0.1",
            "SERVE_PUBLIC_PORT": str(public),
            "SERVE_ADMIN_HOST": "127.0.0.1",
            "SERVE_ADMIN_PORT": str(admin),
            "STRATEGIES_ACCESS_TOKEN": "jwt",
            "LOG_LEVEL": "warn",
            "SQA_OPT_OUT": "true",
        }
        subprocess.run(
            [program, "migrate", "sql", "up", "-e", "--yes"], env=environment, check=True, capture_output=True
        )
        with running(
            Command("hydra", [program, "serve", "all", "--dev", "--sqa-opt-out"], folder, environment), port=admin
        ):
            yield Hydra(environment["URLS_SELF_ISSUER"], _register(f"http://127.0.0.1:{admin}/admin"))


def _register(admin: str) -> ECKey:
    """Replace the RS256 key that signs access tokens, and register the client. Return the client's key."""
    key_set = f"{admin}/keys/hydra.jwt.access-token"
    requests.delete(key_set, timeout=60)
    requests.post(key_set, json={"alg": "ES256", "kid": "signing", "use": "sig"}, timeout=60).raise_for_status()
    key = ECKey.generate_key("P-256", {"kid": "key", "use": "sig", "alg": "ES256"})
    client = {
        "client_id": _CLIENT,
        "grant_types": ["client_credentials"],
        "token_endpoint_auth_method": "private_key_jwt",
        "token_endpoint_auth_signing_alg": "ES256",
        "jwks": {"keys": [key.as_dict(private=False)]},
    }
    requests.post(f"{admin}/clients", json=client, timeout=60).raise_for_status()
    return key
