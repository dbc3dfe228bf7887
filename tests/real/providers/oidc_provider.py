"""The npm package oidc-provider, a certified OpenID provider.

It sends `groups` only for the scope `groups`. Its access tokens are opaque, and have no audience.
"""

import json
import shutil
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

import jwt
from tests.real.environments import cached_folder, run
from tests.real.ports import free_port
from tests.real.process import Command, running
from tests.real.providers.people import People

from moorage.keystone.key_pair import generate_pair

SOURCE = Path(__file__).with_name("oidc-provider")
HOST = "127.0.0.11"
CLIENT = "keystone"
SECRET = "keystone-secret"
PUBLIC_CLIENT = "openstack-cli"
OTHER_CLIENT = "other"
"""A public client of another application."""
JWT_CLIENT = "jwt-cli"
"""A public client whose access tokens are JWTs for AUDIENCE, and whose ID tokens have the user's claims."""
AUDIENCE = "urn:cloud"
KEY_ID = "first"
DEVICE_GRANT = "urn:ietf:params:oauth:grant-type:device_code"
MAX_PAGES = 6


@dataclass(frozen=True)
class OidcProvider:
    """An account's login is also its `sub`."""

    issuer: str
    people: People
    key: str

    def sign(self, claims):
        return jwt.encode(claims, jwt.Key.load(self.key, "RS256"), "RS256", {"kid": KEY_ID})

    async def device_tokens(self, browser, client, login):
        """Complete a device login, and return the token response."""
        page = await browser.once(f"{self.issuer}/device/auth", {"client_id": client, "scope": "openid"})
        started = json.loads(page.body)
        await self.sign_in(browser, started["verification_uri_complete"], login)

        form = {"client_id": client, "grant_type": DEVICE_GRANT, "device_code": started["device_code"]}
        return json.loads((await browser.once(f"{self.issuer}/token", form)).body)

    async def sign_in(self, browser, url, login):
        """Open a link to a browser or device login, and pass the provider's pages. Return the page after them."""
        page = await browser.open(url)
        for _ in range(MAX_PAGES):
            if page.form is None or not page.url.startswith(self.issuer):
                break
            credentials = {"login": login, "password": "any"} if "login" in page.form.fields else {}
            page = await browser.submit(page, **credentials)
        return page


@contextmanager
def oidc_provider(folder, authority, redirect_uri, *, claims_in_tokens=True):
    """Without `claims_in_tokens`, ID tokens and introspection name only the subject, which is the package's default."""
    port = free_port(HOST)
    issuer = f"https://{HOST}:{port}"
    clients = [
        {"client_id": CLIENT, "client_secret": SECRET, "redirect_uris": [redirect_uri]},
        *map(_device_client, (PUBLIC_CLIENT, OTHER_CLIENT, JWT_CLIENT)),
    ]
    key = generate_pair("oidc", datetime.now(UTC)).key.decode()
    settings = {
        "issuer": issuer,
        "clients": clients,
        "claimsInTokens": claims_in_tokens,
        "key": {"id": KEY_ID, "pem": key},
        "jwtAudiences": {JWT_CLIENT: AUDIENCE},
    }

    folder.mkdir(parents=True)
    authority.issue(folder, "server", (HOST,))
    (folder / "settings.json").write_text(json.dumps(settings))
    (folder / "node_modules").symlink_to(_installed() / "node_modules")
    shutil.copy(SOURCE / "server.mjs", folder)

    with running(Command("oidc-provider", ["node", "server.mjs"], folder), port=port):
        yield OidcProvider(issuer, People(folder / "people.json"), key)


def _device_client(name):
    return {
        "client_id": name,
        "token_endpoint_auth_method": "none",
        "grant_types": [DEVICE_GRANT],
        "response_types": [],
        "redirect_uris": [],
    }


def _installed():
    def install(folder):
        shutil.copytree(SOURCE, folder)
        run("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefix", folder)

    return cached_folder("oidc-provider", (SOURCE / "package-lock.json").read_bytes(), install)
