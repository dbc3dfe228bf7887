#!/usr/bin/env python3
"""The host's `log-in` command, which logs in through HAProxy as a user would.

`log-in ldap DOMAIN USER` and `log-in oidc PROVIDER USER` print the result as JSON. `log-in page URL USER` prints the
page that follows the provider's forms.
"""

import json
import re
import sys
from urllib.parse import parse_qsl, urljoin

import requests

KEYSTONE = "https://cloud.test:5000/v3"
DASHBOARD = "https://cloud.test/auth/websso/"

browser = requests.Session()
browser.verify = "/srv/ca.crt"


def browse(url: str, user: str) -> requests.Response:
    page = browser.get(url, headers={"Accept": "text/html"})
    while form := re.search(r'action="([^"]+)".*?name="prompt" value="(\w+)"', page.text, re.DOTALL):
        page = browser.post(urljoin(page.url, form[1]), {"prompt": form[2], "login": user, "password": "pw"})

    # In the implicit flow, a script of mod_auth_openidc posts the fragment.
    address, _, fragment = page.url.partition("#")
    return browser.post(address, dict(parse_qsl(fragment), response_mode="fragment")) if fragment else page


def password_login(domain: str, user: str) -> str:
    password = {"user": {"name": user, "password": "pw", "domain": {"name": domain}}}
    identity = {"methods": ["password"], "password": password}
    page = browser.post(f"{KEYSTONE}/auth/tokens", json={"auth": {"identity": identity}})
    return result(page, page.headers.get("X-Subject-Token"))


def federated_login(provider: str, user: str) -> str:
    path = f"auth/OS-FEDERATION/identity_providers/{provider}/protocols/openid/websso"
    page = browse(f"{KEYSTONE}/{path}?origin={DASHBOARD}", user)
    token = re.search(r'value="(gAAAA[^"]+)"', page.text)
    return result(page, token[1] if token else None)


def result(page: requests.Response, token: str | None) -> str:
    if not token:
        return json.dumps({"status": page.status_code, "user_id": None, "projects": [], "page": page.text[:500]})

    browser.headers.update({"X-Auth-Token": token, "X-Subject-Token": token})
    user = browser.get(f"{KEYSTONE}/auth/tokens").json()["token"]["user"]
    projects = browser.get(f"{KEYSTONE}/auth/projects").json()["projects"]
    names = sorted(project["name"] for project in projects)
    return json.dumps({"status": page.status_code, "user_id": user["id"], "projects": names})


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["ldap", domain, name]:
            print(password_login(domain, name))
        case ["oidc", provider, name]:
            print(federated_login(provider, name))
        case ["page", url, name]:
            print(browse(url, name).text)
        case _:
            sys.exit(__doc__)
